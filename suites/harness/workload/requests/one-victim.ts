/** An application whose replies a test states, for one write that a crash hits and for all others. */
import t from "tap";
import { proved, type Reply, shopWith } from "./shop.ts";

export const FAST = { drainMs: 2_000, skipsPauses: true };
export const PASSES = { durability: /^pass/, atomicity: /^pass/, duplicates: /^pass/ };
export const fileOf = (path: string, body = "{{id}}", rules = "") =>
  `### write\nPOST http://cluster/items\n\n${body}\n### read\n${rules}\nGET http://cluster/${path}\n`;

/** Each write stores its body. `show` gives the reply for it, or for the victim of the crash. */
export async function withReplies(
  file: string,
  show: (body: string, isVictim: boolean) => Reply,
  reply: Reply = [201],
) {
  const bodies = new Map<string, string>();
  let victim = "";
  const shop = shopWith(({ line, body }) => {
    const id = /\d{10}/.exec(line + body)?.[0] ?? "";
    if (line.startsWith("GET"))
      return bodies.has(id) ? show(bodies.get(id) ?? "", id === victim) : [404];
    bodies.set(id, body);
    if (victim !== "next") return [201];
    victim = id;
    return reply;
  });
  const load = await proved(t, shop, file, FAST);
  await load.write(2);
  victim = "next";
  await load.write(1);
  load.fault();
  return load.judge();
}
