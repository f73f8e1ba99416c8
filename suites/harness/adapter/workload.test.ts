import t from "tap";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { RegisterLoad } from "../../../harness/systems/adapter/workload.ts";
import type { Answer } from "../../../harness/workload/connection.ts";

/** Writes 101 keys, then returns how many are read with a 5 s deadline and 0.1 s a read. */
async function keysRead(answer: Answer): Promise<number> {
  let now = 0;
  const keys = new Set<string>();
  const ignore = (): void => undefined;
  const load = new RegisterLoad({
    spec: { kind: "probe", clients: 0, thinkMs: 0, warmUpMs: 0, calmMs: 0, seed: 1 },
    probePeriodMs: 1,
    history: { write: ignore, flush: ignore, close: ignore },
    clients: [],
    now: () => now,
    onError: (error) => t.error(error),
    probe: {
      isOpen: () => true,
      close: ignore,
      send([, key = "", value], done) {
        setImmediate(() => {
          if (value !== undefined) return done({ kind: "lost", error: "TIMEOUT" });
          keys.add(key);
          now += 100_000;
          done(answer);
        });
      },
    },
  });
  now = 100_000;
  await pause(1);
  await load.finish(now + 5_000_000);
  return keys.size;
}

await t.test("the read-back continues for as long as the system replies", async (t) => {
  t.equal(await keysRead({ kind: "reply", reply: { kind: "bulk", text: null } }), 101);
  t.equal(await keysRead({ kind: "lost", error: "TIMEOUT" }), 16);
});
