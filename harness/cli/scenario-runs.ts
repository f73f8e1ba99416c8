export { quoted, shortPath } from "../command-line.ts";
