/** `--jobs` is refused for a compose file whose copies would disturb each other. */
import t from "tap";
import { conflictOfCopies } from "../../../../harness/docker/file/side-by-side.ts";
import type { StackNode } from "../../../../harness/docker/file/stack.ts";

await t.test("copies conflict on a fixed address and on the outside", async (t) => {
  const copies = (more: object) => {
    const node = { name: "db", networks: ["back"], config: { networks: { back: null } }, ...more };
    return conflictOfCopies({ nodes: [node as unknown as StackNode] });
  };
  t.equal(copies({}), null);
  t.match(copies({ mayGoOutside: true }), /^db may use a server outside/);
  const config = { networks: { back: { ipv4_address: "172.29.0.5" } } };
  t.match(copies({ config }), /^db has a fixed ipv4_address/);
});
