/** With a user's program or image as the guest, a live cluster reports what a client sees. */
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import t from "tap";
import { needsMount } from "../../support/native.ts";
import { toCounter } from "../../support/outside/client.ts";
import {
  BOTH_LANS,
  compareEach,
  type Failure,
  fault,
  hang,
  liveCluster,
  workFolder,
} from "../../support/outside/comparison.ts";
import { buildRedisImage, needsImage } from "../../support/vm-image.ts";

const timeout = 600_000;
const KILL = fault({ fault: "kill-host", on: "active" });
const STALL = fault({ fault: "break-disk", on: "standby", how: "stall" });
const GUEST = 'export default { command: ["node", "server.mjs"], port: 8080, data: "./data" };';
const SERVER = `import { open } from "node:fs/promises";
import { createServer } from "node:net";
process.title = "counter-server";
const file = await open("data/count", "a");
createServer((socket) => socket.on("error", () => {}).on("data", async () => {
  await file.write("x");
  await file.sync();
  socket.write(":1\\r\\n");
})).listen(8080);`;

await t.test("a one-line guest", { ...needsMount(), timeout }, async (t) => {
  const cwd = workFolder(t);
  mkdirSync(join(cwd, "data"));
  writeFileSync(join(cwd, "counter.mjs"), GUEST);
  writeFileSync(join(cwd, "server.mjs"), SERVER);
  await compareEach(t, await liveCluster(t, "--guest ./counter.mjs", cwd), toCounter, {
    "both client networks are cut": BOTH_LANS,
    "the program hangs": hang("counter-server"),
    "the standby's disk stalls": STALL,
    "the active host is killed": KILL,
  });
});

/** Redis blocks its only thread for a script, and for the first five seconds replies to nobody. */
const hangRedis: Failure = async ({ file: { clients } }) => {
  const [vm] = clients;
  if (vm === undefined) throw new Error("the VM has no address");
  const connection = connect({ host: vm.address, port: vm.port }).resume();
  const rescue = connect({ host: vm.address, port: vm.port });
  connection.write('EVAL "while true do end" 0\r\n');
  await setTimeout(3_000);
  rescue.write("SCRIPT KILL\r\n");
  await once(rescue, "data");
  for (const socket of [connection, rescue]) socket.destroy();
};

for (const flags of [
  "--level 2 --option client=tcp://vm:6379",
  "--level 3 --option client=redis://vm:6379",
]) {
  await t.test(`an image with ${flags}`, { ...needsImage(), timeout }, async (t) => {
    const cwd = workFolder(t);
    await buildRedisImage(cwd, "vm.qcow2", "always");
    const all = `--guest ./vm.qcow2 --option memoryMB=256 --failure-timeout 2s ${flags}`;
    await compareEach(t, await liveCluster(t, all, cwd), toCounter, {
      "both client networks are cut": BOTH_LANS,
      "the application hangs": hangRedis,
      "the active host is killed": KILL,
    });
  });
}
