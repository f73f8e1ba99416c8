/** Batching delays a switch's frames for one tick at most. */
import t from "tap";
import type { ToSwitch } from "../../../node/core/switch/frames.ts";
import { LanBatching } from "../../../node/io/lan-batching.ts";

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

await t.test("a native guest's receipts are merged, except in an upload", async (t) => {
  const sent: string[] = [];
  const lan = new LanBatching(
    () => false,
    ({ frame }) => void sent.push("position" in frame ? `${frame.kind} ${frame.position}` : ""),
    true,
  );
  const send = (kind: string, session: number, position: number, what = "data"): void => {
    const frame = { kind, session, position, what } as ToSwitch;
    lan.send({ kind: "send-switch", switch: "s1", conn: 1, frame });
  };
  send("rack", 1, 10);
  send("rack", 2, 20);
  send("rack", 1, 30);
  send("data", 1, 5);
  t.same(sent.splice(0), ["data 5"]);
  lan.tick();
  t.same(sent.splice(0), ["rack 30", "rack 20"]);
  send("rack", 1, 40);
  send("data", 1, 6, "fin");
  t.same(sent.splice(0), ["rack 40", "data 6"], "the end of a session overtakes nothing");
  send("rack", 2, 50);
  send("rack", 2, 65_586);
  t.same(sent, ["rack 65586"]);
});
