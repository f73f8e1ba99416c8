/** The controller must tell a paused container from its own busy event loop. */
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { AgentClient } from "../../../harness/bed/compose/agent-client.ts";
import { HEARTBEAT_MS } from "../../../harness/bed/compose/agent-protocol.ts";
import { waitFor } from "../../support/command.ts";

await t.test("a long audit does not make containers seem paused, but silence does", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "faultline-"));
  const path = join(folder, "a.sock");
  const server = createServer((socket) =>
    socket.write('{"kind":"heartbeat","isStopped":false}\n'),
  ).listen(path);
  const client = new AgentClient("a", path);
  t.teardown(() => {
    client.close();
    server.close();
    rmSync(folder, { recursive: true });
  });
  await waitFor(() => client.isUp());
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5 * HEARTBEAT_MS);
  t.notOk(client.isPaused());
  t.ok(await waitFor(() => client.isPaused()));
});
