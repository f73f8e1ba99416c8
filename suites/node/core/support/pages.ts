/** The metadata pages that a host of the small world gives to its disk, which keeps one of them. */
import type { Page } from "../../../../node/core/disk/page.ts";
import type { Host, World } from "./world-state.ts";

/** Every page that this process of a host gives to its disk, in order. They go to the two slots in turn. */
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

/** The slot that was written last cannot be read any more. */
export function corruptNewest(world: World, name: Host, pages: readonly Page[]): void {
  const older = pages.at(-2);
  if (older === undefined) throw new Error("both slots were written");
  world.hosts[name].disk.page = older;
}
