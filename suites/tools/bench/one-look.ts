/** Looks at the store of its environment, or at a path. Prints the seconds, peak MB and rows. */
import { count } from "../../../harness/workload/requests/commands/count.ts";
import { LocalServices } from "../../support/local-services.ts";

const [path] = process.argv.slice(2);
const command = { kind: "count", service: "db", ...(path && { path }) } as const;
const began = performance.now();
const look = await count(command, new LocalServices(".", process.env), 120_000);
if ("error" in look) throw new Error(look.error);
const seconds = (performance.now() - began) / 1_000;
const rows = [...look.values()].reduce((sum, table) => sum + table.rows, 0);
process.stdout.write(JSON.stringify([seconds, process.resourceUsage().maxRSS / 1_000, rows]));
