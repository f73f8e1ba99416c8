/**
 * A write that ends in an error may have taken effect. If it were recorded as failed, a later read
 * of its value would be blamed on the system.
 */
import t from "tap";
import type { AdapterNode, Driver, NodeClient } from "../../../harness/systems/adapter/adapter.ts";
import { Session } from "../../../harness/systems/adapter/session.ts";
import type { Answer } from "../../../harness/workload/connection.ts";

const NODE: AdapterNode = { name: "a", dir: "", address: "", advertised: "", linkTo: () => "" };
const FAILING: NodeClient = {
  write: () => Promise.reject(new Error("no")),
  read: async () => null,
  role: async () => "primary",
  close: () => undefined,
};

function answerWith(hooks: Pick<Driver, "isRefusal">): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const session: Session = new Session({
      driver: { connect: () => FAILING, ...hooks },
      onMisuse: (message) => reject(new Error(message)),
      opened: () =>
        session.send(["SET", "k", "v"], (answer) => {
          session.close();
          resolve(answer);
        }),
    });
    session.moveTo(NODE);
  });
}

await t.test("a write fails only if the adapter calls its error a refusal", async (t) => {
  const failed = { kind: "reply", reply: { kind: "error", text: "no" } };
  const indeterminate = { kind: "lost", error: "no" };
  t.same(await answerWith({ isRefusal: () => true }), failed);
  t.same(await answerWith({ isRefusal: () => false }), indeterminate);
  t.same(await answerWith({}), indeterminate, "a driver without isRefusal");
});
