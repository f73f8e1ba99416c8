/** The invariant that spans both sites, on histories that it must accept and reject. */
import t from "tap";
import { SitesWatch } from "../../../harness/systems/pair/invariants/sites.ts";
import { UNWATCHED_PROGRAM } from "../../../harness/vm/sim/program/watched-device.ts";

const block = (byte: number) => new Uint8Array(4_096).fill(byte);

/** The primary site has acknowledged version 1 of a block, and not yet version 2. */
function afterWrites() {
  const violations: string[] = [];
  const violated = (_rule: string, detail: string) => violations.push(detail);
  const sites = new SitesWatch({ refusesReplacedData: false, violated });
  const serve = (site: "primary" | "recovery", version: number) => {
    const program = sites.programStarted(site, UNWATCHED_PROGRAM);
    program.recovered?.(block(version));
    program.allowedToRun();
    return program;
  };
  const program = serve("primary", 0);
  program.writing(0, block(1))();
  program.flushing?.()();
  program.writing(0, block(2))();
  return { sites, serve, violations };
}

function overwritten(served: number, saved?: number): string {
  const { sites, serve, violations } = afterWrites();
  serve("recovery", served);
  if (saved !== undefined) sites.saved("primary", [{ lba: 0, data: block(saved) }]);
  const commit = { dataEpoch: 2, lineage: "", count: 0 };
  const request = { kind: "stage", blocks: [], slots: [], commit } as const;
  const entries = [{ kind: "dr", request, i: 1, t: 0 }] as const;
  sites.effect("primary", { kind: "machine-run", vmBoot: { id: "", n: 1 }, entries });
  return violations.join();
}

function rebooted(version: number): string {
  const { serve, violations } = afterWrites();
  serve("primary", version);
  return violations.join();
}

await t.test("served-or-saved", async (t) => {
  t.same([overwritten(1), overwritten(2), overwritten(0, 1)], ["", "", ""]);
  t.match(overwritten(0), /overwrites the only copy/, "nothing was saved");
  t.match(overwritten(0, 0), /overwrites the only copy/, "a stale disk was saved");
  t.same([rebooted(1), rebooted(2)], ["", ""]);
  t.match(rebooted(0), /starts without the acknowledged write/);
});
