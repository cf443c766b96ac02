# total.awk: combines the result lines of concurrent client processes into one: the sum of their
# rates and the mean of their median latencies. Variables: label, processes.
{
  for (i = 1; i <= NF; i++)
    if (split($i, pair, "=") == 2) sum[pair[1]] += pair[2]
}
END {
  if (NR != processes) {
    print label ": only " NR " of " processes " client processes reported a result" > "/dev/stderr"
    exit 1
  }
  printf "%s processes=%d ops/s=%.0f p50us=%.0f\n", label, NR, sum["ops/s"], sum["p50us"] / NR
}
