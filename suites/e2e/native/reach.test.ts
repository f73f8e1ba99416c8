/** On real hosts, a load goes on only if the switch has seen its first write. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import t from "tap";
import { faultline } from "../../support/command.ts";
import { userProject } from "../../support/servers.ts";

t.setTimeout(300_000);

await t.test("a server of the user's own gets one write, and the run stops", async (t) => {
  let writes = 0;
  const server = createServer((_request, response) => {
    writes += 1;
    response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.teardown(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/hits/{{id}}`;
  const cwd = userProject(t);
  writeFileSync(join(cwd, "hits.http"), `### write\nPOST ${url}\n\n### read\nGET ${url}\n`);
  const line = "run level2/kill-active --workload ./hits.http --workload-option drainMs=1s";
  const { exitCode, stdout, stderr } = await faultline(line, cwd).ended;
  t.equal(exitCode, 4, "exit status", { stdout, stderr });
  t.match((stdout + stderr).replaceAll(/\s+/g, " "), /saw no traffic for it.* http:\/\/cluster/);
  t.equal(writes, 1);
});
