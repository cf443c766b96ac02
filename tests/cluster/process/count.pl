# count.pl PORT N: adds 1 to a number N times, once each, through raftcs-gateway. It was written from
# docs/use/openapi.yaml alone, in a language that raftcs has no binding for.
use strict;
use warnings;
use HTTP::Tiny;

my ($port, $visits) = @ARGV;
my $http = HTTP::Tiny->new(timeout => 5);
for my $number (1 .. $visits) {
    my $headers = {'Idempotency-Key' => "visit-$number"};
    my $url = "http://127.0.0.1:$port/v1/kv/visits/incr";
    until ($http->post($url, {headers => $headers})->{success}) { select(undef, undef, undef, 0.05) }
}
