/**
 * How the history records an external system's errors. A write that ends in an error may have taken
 * effect, so it is indeterminate (`info`) unless the adapter's `isRefusal` rules that out. If it
 * were recorded as failed, a later read of its value would be blamed on the system.
 */
import { setImmediate } from "node:timers/promises";
import t from "tap";
import type { Ending, SessionDriver } from "../../../../../harness/rig/connection.ts";
import { DriverSession } from "../../../../../harness/workload/clients/driver-session.ts";

async function endingsOf(
  write: () => Promise<unknown>,
  hooks: Pick<SessionDriver<string>, "isRefusal">,
  then?: (session: DriverSession<string>) => void,
): Promise<readonly Ending[]> {
  const endings: Ending[] = [];
  await new Promise<void>((resolve, reject) => {
    const driver = {
      ...hooks,
      connect: async () => ({ write, close: () => undefined }),
      onMisuse: (message: string) => reject(new Error(message)),
    };
    const opened = (): void => {
      session.invoke("write", ["k", "v"], (ending) => {
        endings.push(ending);
        session.close();
        resolve();
      });
      then?.(session);
    };
    const session = new DriverSession<string>(driver, "a", { opened, timeoutMs: 100 });
  });
  await setImmediate();
  return endings;
}

await t.test("a write fails only if the adapter calls its error a refusal", async (t) => {
  const fail = (): Promise<never> => Promise.reject(new Error("no"));
  const indeterminate = [{ kind: "info", error: "no" }];
  t.same(await endingsOf(fail, { isRefusal: () => true }), [{ kind: "fail", error: "no" }]);
  t.same(await endingsOf(fail, { isRefusal: () => false }), indeterminate);
  t.same(await endingsOf(fail, {}), indeterminate, "a driver without isRefusal");
});

await t.test("a timeout is indeterminate, whatever the adapter says", async (t) => {
  const endings = await endingsOf(() => new Promise(() => undefined), { isRefusal: () => true });
  t.same(endings, [{ kind: "info", error: "TIMEOUT" }]);
});

await t.test("a write that is pending when the primary changes ends once", async (t) => {
  const endings = await endingsOf(
    async () => "OK",
    {},
    (session) => session.moveTo("b"),
  );
  t.same(endings, [{ kind: "info", error: "PRIMARY_CHANGED" }]);
});
