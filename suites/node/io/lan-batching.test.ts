/**
 * `LanBatching` batches a host's traffic with its switches, which forward clients to it. It delays
 * a frame by one timer tick at most. A receipt (`rack`) tells a switch that the VM has received a
 * client's bytes.
 */
import t from "tap";
import type { ToSwitch } from "../../../node/core/switch/frames.ts";
import { LanBatching } from "../../../node/io/host/lan-batching.ts";

await t.test("input waits for an idle host, or for the next tick", async (t) => {
  let isBusy = true;
  const lan = new LanBatching(
    () => isBusy,
    () => undefined,
  );
  const inputs = [{ kind: "switch-frame" }, { kind: "switch-down" }, { kind: "switch-up" }];
  t.notOk(lan.hold({ kind: "peer-frame" }));
  for (const input of inputs) lan.hold(input);
  t.same(lan.takeInputs(), []);
  lan.tick();
  t.same(lan.takeInputs(), inputs, "a stalled disk does not hide the switch");
  for (const input of inputs) lan.hold(input);
  t.same(lan.takeInputs(), []);
  isBusy = false;
  t.same(lan.takeInputs(), inputs);
});

await t.test("a receipt leaves before the next frame, or at the next tick", async (t) => {
  const sent: string[] = [];
  const lan = new LanBatching(
    () => true,
    ({ frame }) => void sent.push(frame.kind),
  );
  const send = (frame: ToSwitch): void =>
    lan.send({ kind: "send-switch", switch: "s1", conn: 1, frame });
  const vmBoot = { id: "1".repeat(32), n: 1 };
  const receipt = { kind: "rack", vm: "vm1", vmBoot, session: 1, position: 2 } as const;
  send(receipt);
  t.same(sent, []);
  send({ kind: "beat-ok", vm: "vm1" });
  send(receipt);
  t.same(sent, ["rack", "beat-ok"]);
  lan.tick();
  t.same(sent, ["rack", "beat-ok", "rack"]);
});
