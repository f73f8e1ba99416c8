/** The files through which a run and its guest's scripts/files.sh talk. Every host mounts them. */

export const EXCHANGE_FOLDER = "/state/files";

export const EXCHANGE = {
  /** A pipe that the latest boot reads. It takes the lines `watch` and `look`. */
  requests: "requests",
  /** What to watch, as a JSON list of paths below the guest's data folder. */
  folders: "folders",
  /** A `Sighting` on each line. */
  sightings: "sightings",
  /** The paths among those, each followed by a zero byte. */
  paths: "paths",
  /** Exists once the watcher has listed every folder, and until it gives up. */
  watching: "watching",
  /** The states of those paths when the next boot began. */
  atBoot: "at-boot",
  /** The same at the request `look`. */
  now: "now",
} as const;
