/**
 * The gallery (docs/guides/bugs-found.md) lists known results on third-party servers. This file
 * reproduces the rows that take too long for CI, and tests Galera's recovery from a lost quorum.
 */
import t from "tap";
import { runGallery, testGallery } from "../../support/gallery.ts";
import { needs, problemsOf } from "../../support/servers.ts";

t.setTimeout(1_800_000);
await testGallery(t, "long");

const galera = { ...needs("galera"), timeout: 300_000 };
await t.test("Galera keeps every commit when it loses its quorum", galera, async (t) => {
  t.same(problemsOf(await runGallery(t, "galera/lost-quorum")), []);
});
