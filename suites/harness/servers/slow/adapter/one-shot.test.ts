/** Connections that write and close at once arrive through `node.advertised`, but cross no cut. */
import { once } from "node:events";
import { connect } from "node:net";
import t, { type Test } from "tap";
import type { Adapter } from "../../../../../harness/servers/adapter/adapter.ts";
import { worstLinkOf } from "../../../../../harness/servers/adapter/unknown-sender.ts";
import { waitFor } from "../../../../support/command.ts";
import { PORT, startNodes } from "./support/cluster.ts";

t.setTimeout(120_000);

const COUNT = 20;

/** Prints each message. `send <address> <text> <method>` makes it send some and close so. */
const MESSENGER = `
  const send = (host, text, close) => new Promise((resolve) => {
    const socket = net.connect(${PORT}, host, () => socket.write(text, () => socket[close]()));
    socket.on("error", () => {}).on("close", resolve);
  });
  net.createServer((socket) => socket.on("error", () => {}).on("data", async (data) => {
    const [word, ...rest] = String(data).split(" ");
    if (word === "send") for (let n = 0; n < ${COUNT}; n += 1) await send(...rest);
    else console.error(word);
    if (word === "send" || word === "ping") socket.end("ok");
  })).listen(${PORT}, address, () => console.error("ready"));`;

async function startMessengers(t: Test, fields: Partial<Adapter>) {
  const cluster = await startNodes(t, { ...fields, ping: "ping", source: () => MESSENGER });
  const { rig, linesOf } = cluster;
  return {
    ...cluster,
    /** Node a is the receiver. */
    send: async (from: string, text: string, close = "destroy") => {
      const socket = connect(PORT, rig.node?.(from).address ?? "");
      socket.write(
        `send ${rig.node?.("a").address.replace(/\.4(\.\d+)$/, ".5$1")} ${text} ${close}`,
      );
      await once(socket.resume(), "close");
    },
    arrived: (text: string) => linesOf("a").filter((line) => line === text).length,
  };
}

await t.test("every message arrives, however its connection is closed", async (t) => {
  const { rig, send, arrived, findings } = await startMessengers(t, { nodes: ["a", "b", "c"] });
  for (const close of ["destroy", "end", "resetAndDestroy"]) {
    await send("b", close, close);
    await waitFor(() => arrived(close) === COUNT);
    t.equal(arrived(close), COUNT, close);
  }
  await rig.audit?.("now");
  t.match(findings(), { checks: [{ name: "proxied", verdict: "pass" }] });
  t.equal(findings()?.warnings, undefined);

  await rig.cut(["c>a/peer"], "jam", "both");
  await send("c", "jammed");
  // The relay chooses a link after the sender has finished.
  const warnings = await waitFor(async () => {
    await rig.audit?.("now");
    return findings()?.warnings;
  });
  t.match(warnings, [/closed before the sender was known/]);
  await rig.roundTrips("b>a/peer", 3);
  t.equal(arrived("jammed"), 0, "none takes the open link of b");
  await rig.mend(["c>a/peer"]);
  await waitFor(() => arrived("jammed") === COUNT);
});

await t.test("the worst link is a guess only if another is better", async (t) => {
  const open = { cut: null, added: null, ownMs: 1 };
  const far = { ...open, ownMs: 5 };
  const jammed = { ...open, cut: { kind: "jam", direction: "both" } } as const;
  const dropping = { ...open, cut: { kind: "blackhole", direction: "forward" } } as const;
  const deaf = { ...open, cut: { kind: "blackhole", direction: "backward" } } as const;
  t.same(worstLinkOf([]), { link: undefined, isGuess: false });
  t.same(worstLinkOf([jammed]), { link: jammed, isGuess: false });
  t.equal(worstLinkOf([open, deaf]).isGuess, false);
  t.same(worstLinkOf([far, open]), { link: far, isGuess: true });
  t.same(worstLinkOf([jammed, far]), { link: jammed, isGuess: true });
  t.same(worstLinkOf([open, dropping, jammed]), { link: dropping, isGuess: true });
});
