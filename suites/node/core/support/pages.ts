/**
 * Lets a test corrupt a host's protocol metadata (its page) in the scripted world (world.ts). A
 * real disk writes the page to two slots in turn, and falls back to the older one. The scripted
 * disk keeps only the last, so `pagesOf` records them and `corruptNewest` goes back by one.
 */
import type { Page } from "../../../../node/core/disk/page.ts";
import type { Host, World } from "./world-state.ts";

/** Records every page that the host's current process writes. Pages alternate between two slots. */
export function pagesOf(world: World, name: Host): readonly Page[] {
  const pages: Page[] = [];
  const host = world.hosts[name];
  const { core } = host;
  host.core = {
    peek: () => core.peek(),
    step: (event) => {
      const effects = core.step(event);
      for (const effect of effects) {
        if (effect.kind !== "commit") continue;
        for (const op of effect.ops) if (op.op === "page") pages.push(op.page);
      }
      return effects;
    },
  };
  return pages;
}

/** Makes the most recently written slot unreadable. */
export function corruptNewest(world: World, name: Host, pages: readonly Page[]): void {
  const older = pages.at(-2);
  if (older === undefined) throw new Error("both slots were written");
  world.hosts[name].disk.page = older;
}
