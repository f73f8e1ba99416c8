/** Acknowledgements that wait to share a packet keep their order, and are never left behind. */
import { setImmediate } from "node:timers/promises";
import t from "tap";
import { DelayedAcks } from "../../../node/io/host/delayed-acks.ts";
import { createLanSender } from "../../../node/io/shared/net/lan-sender.ts";

const toPeer = (kind: string) => ({ kind: "send-peer", frame: { body: { kind } } }) as never;

await t.test("`logged` leaves before the next frame to the peer, or a close", async (t) => {
  const done: string[] = [];
  const acks = new DelayedAcks((effect) => {
    done.push(effect.kind === "send-peer" ? effect.frame.body.kind : effect.kind);
  });
  acks.perform(toPeer("logged"));
  acks.perform({ kind: "commit", token: 1, ops: [] });
  t.same(done.splice(0), ["commit"]);
  acks.perform(toPeer("wrote"));
  t.same(done.splice(0), ["logged", "wrote"]);
  acks.perform(toPeer("logged"));
  acks.perform({ kind: "close-path" } as never);
  t.same(done.splice(0), ["logged", "close-path"]);
  acks.perform(toPeer("logged"));
  acks.flush();
  acks.flush();
  t.same(done, ["logged"]);
});

await t.test("a switch's receipt leaves with its next frame", async (t) => {
  const sent: string[] = [];
  const link = { send: (text: string) => sent.push(text), flush: () => null };
  const codec = { encode: (frames: string[]) => [frames.join()] };
  const sender = createLanSender<string>(link as never, codec as never);
  sender.sendLater("taken");
  await setImmediate();
  t.same(sent, []);
  sender.send("beat");
  await setImmediate();
  t.same(sent, ["taken,beat"]);
});
