/**
 * Each VM of a host dials the peer host separately. While the peer's address is down, the dial
 * queue lets one VM try at a time and shares the result with the others.
 */
import t from "tap";
import { createDialQueue, type DialResult } from "../../../node/io/shared/net/dial-queue.ts";

await t.test("one VM probes a dead address, and all connect once it answers", async (t) => {
  const queue = createDialQueue(1);
  const seen: string[] = [];
  const attempts: ((result: DialResult) => void)[] = [];
  let onDial = (): void => undefined;
  const enter = (vm: string): void =>
    queue({
      dial(ended) {
        seen.push(`${vm} dials`);
        attempts.push(ended);
        onDial();
      },
      refused: () => seen.push(`${vm} refused`),
    });
  for (const vm of ["vm1", "vm2", "vm3"]) enter(vm);
  t.same(seen.splice(0), ["vm1 dials"]);
  attempts[0]?.("refused");
  enter("vm4");
  t.same(seen.splice(0), ["vm2 refused", "vm3 refused", "vm4 refused"], "all detect it at once");
  await new Promise<void>((resolve) => {
    onDial = resolve;
  });
  t.same(seen.splice(0), ["vm2 dials"]);
  attempts[1]?.("connected");
  t.same(seen, ["vm3 dials", "vm4 dials"]);
});
