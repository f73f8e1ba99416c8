/** The events of a pool. */
export {};

declare module "../../record/events.ts" {
  interface EventStates {
    token: "granted" | "wrote" | "rejected";
    pool: never;
  }
}
