/** Flags for the site fields of chaos/plan/sites.ts, which validates their values. */
export const SITE_FLAGS = {
  distance: ["--distance <distance>", "straight line between the sites: 150mi, 240km"],
  rtt: ["--rtt <time>", "round trip between the sites: 3.5ms"],
  routeFactor: ["--route-factor <n>", "fibre length over straight line (default: 1.5)"],
  quorumSite: ["--quorum-site <sites>", "site of each quorum service: a, b or third"],
  quorumDistance: ["--quorum-distance <distance>", "distance to the third site"],
  quorumRtt: ["--quorum-rtt <time>", "round trip to the quorum service's site"],
  failureTimeout: ["--failure-timeout <time>", "silence after which a host suspects its peer"],
  lease: ["--lease <time>", "how long a heartbeat lets the active host serve"],
  assumedRtt: ["--assumed-rtt <time>", "size timeouts for this round trip"],
} as const;
