/** The encodings of a reply that need no decoder. */
import t from "tap";
import { decoded } from "../../../harness/workload/clients/content-encoding.ts";

await t.test("`none` means `identity`, and an unknown encoding is refused", async (t) => {
  const body: Buffer = Buffer.from("plain");
  for (const name of ["identity", "none", "None"]) t.same(decoded(body, name, 100), body, name);
  t.throws(() => decoded(body, "compress", 100), /unknown encoding compress/);
});
