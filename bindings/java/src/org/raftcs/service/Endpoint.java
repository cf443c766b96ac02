package org.raftcs.service;

import java.util.function.Function;
import org.raftcs.CallOptions;
import org.raftcs.Client;
import org.raftcs.Reply;

/** Where a proxy sends the calls of one method. A minimum index of 0 keeps its options. */
interface Endpoint {
    Reply send(boolean isCommand, byte[] call, long minIndex);

    <R> Client.Watch<R> watch(byte[] call, long minIndex, Function<Reply, R> read);

    Endpoint withRepeat();

    /** A service of a cluster. */
    record OfClient(Client client, String service, CallOptions options) implements Endpoint {
        @Override
        public Reply send(boolean isCommand, byte[] call, long minIndex) {
            return isCommand
                    ? client.submit(service, call, options).join()
                    : client.queryAndWait(service, call, with(minIndex));
        }

        @Override
        public <R> Client.Watch<R> watch(byte[] call, long minIndex, Function<Reply, R> read) {
            return client.watch(service, call, with(minIndex), read);
        }

        @Override
        public Endpoint withRepeat() {
            return new OfClient(client, service, options.withRepeat());
        }

        private CallOptions with(long minIndex) {
            return minIndex == 0 ? options : options.withMinIndex(minIndex);
        }
    }
}
