/** `run --keep-cluster` with a compose guest. Its commands are run as printed. */
import { execa } from "execa";
import t from "tap";
import { faultline } from "../../support/command.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGuestbook } from "../../support/protected-stack.ts";
import { latestVerdict, leftOf } from "../../support/stacks.ts";

const options = { skip, timeout: 900_000 };
t.setTimeout(2 * options.timeout);

/** The indented lines below a heading. */
function commandAfter(heading: string, output: string): string {
  return new RegExp(`${heading}\n((?: {2}.*\n)+)`).exec(output)?.[1] ?? "false";
}

/** A request file's rate adapts to the machine. The default load can swamp an emulated database. */
const INPUTS = "--guest ./compose.yml#db --workload ./requests.http";
const CASES = [
  { level: 2, limit: "10m", verdict: "pass" },
  { level: 3, limit: "1ms", verdict: "fail" },
] as const;

for (const { level, limit, verdict } of CASES) {
  await t.test(`a ${verdict} at Level ${level} keeps its database`, { ...options }, async (t) => {
    const cwd = copyOfGuestbook(t);
    const line = `run level${level}/kill-active ${INPUTS} --max-downtime ${limit}`;
    const running = faultline(`${line} --keep-cluster`, cwd);
    t.teardown(() => running.stop());
    const printed = await running.prints(/The cluster stays up.*kill -INT \d+\n/s, options.timeout);
    t.comment(printed);
    const open = commandAfter("Open db:", printed);
    const input = "\\pset pager off\nSELECT now();\n\\q\n";
    // `script` provides the terminal.
    const opened = await execa("script", ["-qec", open, "/dev/null"], { input, reject: false });
    t.match(opened, { exitCode: 0, stdout: /\(1 row\)/ }, "the database opens");
    t.notMatch(printed, "open-sesame");
    await execa("sh", ["-c", commandAfter("another terminal:", printed)]);
    t.equal((await running.ended).exitCode, 130, "as after any Ctrl-C");
    t.equal(latestVerdict(cwd).verdict, verdict);
    const [project = "none"] = /(?<=the Compose project )[\w-]+/.exec(printed) ?? [];
    t.same(await leftOf(project), []);
  });
}
