/** Drafts the files of one recording, and prints its seconds, its peak memory in MB and its kinds. */
import { draftsOf } from "../../../chaos/drafts/drafts.ts";
import { readRecording } from "../../../chaos/drafts/har.ts";
import { hostsOf } from "../../../chaos/drafts/origins.ts";
import { NODES } from "../../chaos/drafts/recordings.ts";

const recording = await readRecording(process.argv[2] ?? "");
const { drafts } = draftsOf(recording, hostsOf(recording.entries, NODES, undefined), "app");
const kinds = drafts.filter(({ texts }) => texts.length > 0).length;
const megabytes = (process.resourceUsage().maxRSS * 1_024) / 1e6;
process.stdout.write(JSON.stringify([performance.now() / 1_000, megabytes, kinds]));
