/** The short rows of docs/guides/gallery.md. The others are in suites/long. */
import t from "tap";
import { testGallery } from "../../support/gallery.ts";

t.setTimeout(900_000);
// These runs mostly wait, and none of their times is asserted.
t.jobs = 3;

await testGallery(t, "slow");
