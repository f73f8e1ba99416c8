/**
 * A deposed node is a former primary that has been replaced but still claims the role. `Roles`
 * tracks such nodes, and `StayingReader` keeps a client's reads on one, to expose stale reads.
 * Writes go to the new primary. A read counts only if the node still claims the role after it.
 */
import t from "tap";
import type { Ending, SystemSession } from "../../../harness/rig/connection.ts";
import { StayingReader } from "../../../harness/servers/external/deposed.ts";
import { Roles } from "../../../harness/servers/external/roles.ts";

function sessionOf(node: string, role: string): SystemSession {
  return {
    node,
    isOpen: () => true,
    invoke: (method, _args, done) => done({ kind: "ok", value: method === "role" ? role : node }),
    close: () => undefined,
  };
}

function endingOf(method: string, deposed?: SystemSession): Promise<Ending> {
  const reader = new StayingReader(sessionOf("new", "primary"), () => deposed);
  return new Promise((resolve) => reader.invoke(method, ["key"], resolve));
}

await t.test("only reads stay on a deposed node, and only while it claims to lead", async (t) => {
  t.same(await endingOf("read"), { kind: "ok", value: "new" });
  t.same(await endingOf("read", sessionOf("old", "primary")), { kind: "ok", value: "old" });
  t.same(await endingOf("write", sessionOf("old", "primary")), { kind: "ok", value: "new" });
  t.match(await endingOf("read", sessionOf("old", "standby")), { kind: "fail" });
});

await t.test("a replaced primary is deposed until it reports another role", async (t) => {
  const roles = new Roles();
  for (const [node, role, deposed] of [
    ["a", "primary", ""],
    ["b", "primary", "a"],
    ["a", null, ""],
    ["a", "primary", "a"],
    ["a", "standby", ""],
  ] as const) {
    roles.take(node, role);
    t.equal(roles.deposed().join(), deposed, `${node} reports ${role}`);
  }
});

await t.test("Sentinel's clients do not return to a primary that they have lost", async (t) => {
  const roles = new Roles();
  roles.take("a", "primary");
  roles.vote("q", "a");
  roles.take("b", "primary");
  t.same(roles.deposed(), [], "b has not been the primary yet");
  roles.vote("q", "b");
  t.same(roles.deposed(), ["a"]);
  for (const role of [null, "primary"] as const) roles.take("a", role);
  t.same(roles.deposed(), []);
});

await t.test("among peers, clients stay at one until it stops serving", async (t) => {
  const roles = new Roles();
  for (const node of ["a", "b"]) roles.take(node, "peer");
  t.match(roles, { primary: "a", hasPeers: true });
  roles.take("a", "waiting");
  for (const node of ["b", "a"]) roles.take(node, "peer");
  t.equal(roles.primary, "b");
  t.same(roles.deposed(), []);
});
