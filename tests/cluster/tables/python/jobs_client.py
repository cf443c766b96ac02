"""jobs_client.py ENDPOINTS: the client of test_jobs.py in Python."""
import asyncio
import sys

import raftcs
from jobs import Jobs


async def serve(jobs: Jobs, awaited: type[Jobs]) -> None:
    names, session, found = jobs.next_up.watch(2), jobs.whoami.watch(), awaited.find.watch("z")
    for line in map(str.strip, sys.stdin):
        try:
            if line in ("next", "quiet"):
                print(",".join(names.next(0.2 if line == "quiet" else None)))
            elif line == "async":
                print(await found.next())
            elif line == "whoami":
                print(next(session))
            elif line == "duplicate":
                jobs.put(90, "a", "done", 0, None, False)
                print("applied")
            else:
                _, index = jobs.put.with_index(91, "own", "done", 0, None, False)
                print(index, jobs.find.options(min_index=index)("own"))
        except raftcs.Refused as refusal:
            print("refused", refusal.code)
        except raftcs.errors.TimedOut:
            print("timeout")
        except raftcs.errors.AlreadyExists:
            print("duplicate")
        sys.stdout.flush()


async def main() -> None:
    with raftcs.Client(sys.argv[1]) as blocking:
        async with raftcs.AsyncClient(sys.argv[1]) as client:
            await serve(blocking.service(Jobs), client.service(Jobs))


if __name__ == "__main__":
    asyncio.run(main())
