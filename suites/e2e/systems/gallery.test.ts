/**
 * Each row of the gallery (docs/guides/bugs-found.md) reproduces a finding on a real server, and
 * has a control that passes. This file runs the short rows. The others are in suites/long.
 */
import t from "tap";
import { testGallery } from "../../support/gallery.ts";
import { sampled, sized } from "../../support/size.ts";

t.setTimeout(900_000);
// These runs mostly wait, and none of their times is asserted.
t.jobs = 3;

// The other servers have tests of their own.
const [server] = sampled([/^nats/, /^galera/], 1);
await testGallery(t, "slow", sized({ small: server, full: /./ }));
