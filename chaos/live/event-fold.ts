export { eventFold } from "../../harness/record/event-fold.ts";
