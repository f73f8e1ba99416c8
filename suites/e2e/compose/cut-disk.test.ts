/** A disk file that is truncated under a compose guest costs no write: the peer has the data. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGuestbook } from "../../support/protected-stack.ts";
import { checksOf, inProject, latestVerdict } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(options.timeout);

/** The damaged host starts first, and alone. */
const SCENARIO = `topology: { preferred: a }
converge: duplex
steps:
  - atMs: 0
    fault: damage-disk
    on: a
    how: truncate
    place: 500
    first: a
    forMs: 300ms
    secondAfterMs: 5s
`;

await t.test("the data of a truncated disk comes back from the peer", options, async (t) => {
  const cwd: string = copyOfGuestbook(t, "requests.http");
  writeFileSync(join(cwd, "cut.yaml"), SCENARIO);
  const line: string = "run cut.yaml --guest ./compose.yml --workload ./requests.http";
  const { status, out, err } = await inProject(cwd, line);
  t.equal(status, 0, "exit status", { out, err });
  t.match(checksOf(latestVerdict(cwd)), {
    durability: /^pass/,
    divergence: /^pass/,
    convergence: /^pass/,
  });
  const events: string = readFileSync(join(cwd, ".faultline/runs/latest/events.ndjson"), "utf8");
  t.match(events, /"source":"host a","what":"alert","code":"(torn|bad)-block"/, "a finds the cut");
  // Either b resyncs a, or a has become the current copy, and first fetches the blocks from b.
  t.match(events, /"what":"resync".*"state":"done"/, "the copies are equal again");
  t.notMatch(events, /accepted as torn|"code":"forced/);
});
