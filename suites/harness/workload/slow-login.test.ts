/**
 * A client's login to the guest (the application in the VM) may take as long as the client timeout.
 */
import { join } from "node:path";
import t from "tap";
import { guestEndpoint } from "../../../harness/workload/clients/guest-endpoint.ts";
import { waitFor } from "../../support/command.ts";

const SLOW = `export default {
  connect: () => new Promise((done) => setTimeout(done, 2_300, { read: () => null, close() {} })),
};`;

await t.test("a login of over 2 s succeeds only with a longer timeout", async (t) => {
  const module = join(t.testdir({ "slow.mjs": SLOW }), "slow.mjs");
  const address = { address: "127.0.0.1", port: 1 };
  const endpoint = guestEndpoint(address, { module, operations: [] }, (error) => t.error(error));
  const [usual, patient] = [endpoint.dial(), endpoint.dial({ timeoutMs: 60_000 })];
  t.teardown(() => [usual, patient].map((session) => session.close()));
  await waitFor(() => patient.isOpen());
  t.notOk(usual.isOpen());
});
