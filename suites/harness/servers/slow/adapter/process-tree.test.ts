/** No process of a node outlives the harness or the node, even one that would never exit. */
import { join } from "node:path";
import t from "tap";
import { builtFile } from "../../../../../harness/support/package-paths.ts";
import { processesWith } from "../../../../e2e/local/fake-bed.ts";
import { background, waitFor } from "../../../../support/command.ts";
import { userProject } from "../../../../support/servers.ts";

/** Each descendant has its own session. One is an orphan, and one closes what it inherits. */
const NODE = `idle='sleep 200; :'
  (setsid sh -c "$idle" "$0/orphan" &)
  setsid sh -c "$idle" "$0/child" 9<&- &
  setsid sh -c "$idle" "$0/backend" &
  wait`;

const harnessOf = (folder: string, act: string): string => `
  import { treeSupervisor } from ${JSON.stringify(builtFile("harness/servers/adapter/process-tree.js"))};
  const supervisor = treeSupervisor({});
  const node = await supervisor.spawn({
    name: "a",
    command: ["sh", "-c", ${JSON.stringify(NODE)}, process.cwd()],
    env: { PATH: process.env.PATH },
    stderrFile: ${JSON.stringify(join(folder, "a.stderr"))},
  });
  process.on("SIGUSR2", async () => { ${act} });
  setInterval(() => undefined, 1_000);
  console.log("started");`;

const DIE = 'process.kill(process.pid, "SIGKILL")';
const ALL = ["orphan", "child", "backend"];

for (const [what, act, names] of [
  ["the harness is killed", DIE, ALL],
  ["the harness is killed during a pause", `await supervisor.pause(node, () => {}); ${DIE}`, ALL],
  ["the node is killed", "node.kill()", ALL],
  ["the node's first process dies", 'process.kill(node.pid, "SIGKILL")', ["orphan", "backend"]],
] as const) {
  await t.test(
    `nothing is left when ${what}`,
    { skip: process.platform !== "linux" },
    async (t) => {
      const cwd = userProject(t);
      const script = harnessOf(cwd, act);
      const harness = background(process.execPath, ["--input-type=module", "-e", script], cwd);
      const left = (some: readonly string[]) => some.flatMap((it) => processesWith(join(cwd, it)));
      t.teardown(async () => {
        for (const pid of left(ALL)) process.kill(-Number(pid), "SIGKILL");
        await harness.stop();
      });
      await harness.prints(/started/);
      await waitFor(() => ALL.every((name) => left([name]).length === 1));
      harness.signal("SIGUSR2");
      await t.resolves(waitFor(() => left(names).length === 0));
    },
  );
}
