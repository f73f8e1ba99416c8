/** `intent-first` excuses a write only if it repairs a damaged copy with the peer's data. */
import t from "tap";
import { noteRepairs, type Watched } from "../../../harness/systems/pair/invariants/watched.ts";
import { type Forged, look, X } from "./forged.ts";

const SUM = 7;

function isExcused(own: Forged, damage: Partial<Watched>, peerSum = SUM): boolean {
  const host = { ...look("a", own), wasDamaged: false, repairs: new Set(), ...damage } as Watched;
  const peer = look("b", { sums: { [X]: peerSum } }) as Watched;
  noteRepairs(host, [host, peer], [{ key: X, sum: SUM }]);
  return host.repairs.has(X);
}

await t.test("a repair needs no intent bit", (t) => {
  t.ok(isExcused({}, { isUntrusted: true }), "of a damaged block");
  t.ok(isExcused({ sums: { [X]: SUM } }, { wasDamaged: true }), "of a damaged checksum");
  t.ok(isExcused({ copy: "ahead" }, { isUntrusted: true }), "before a standalone host boots");
  t.end();
});

await t.test("any other write does", (t) => {
  t.notOk(isExcused({}, {}), "on an intact disk");
  t.notOk(isExcused({}, { isUntrusted: true }, SUM + 1), "of data that the peer lacks");
  t.notOk(isExcused({ sums: { [X]: SUM + 1 } }, { wasDamaged: true }), "after the repair");
  const running = { copy: "ahead", peek: { running: true } } as const;
  t.notOk(isExcused(running, { isUntrusted: true }), "by a standalone VM");
  t.end();
});
