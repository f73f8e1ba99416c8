/**
 * Chooses the devices whose writes are the load. A monitor lists a write once for each layer that it
 * passes: the logical volume, the partition and the disk. A sum of layers would count it again.
 */
import { describeBytes } from "../../../../../reports/limits/units.ts";
import type { Table } from "./table.ts";

type Layer = "disk" | "volume" | "total" | "unknown";

/** The group is the whole disk. `sar` without `-p` names a SCSI device by its numbers. */
const DISKS = [
  /^((?:[shv]d|xvd|dasd)[a-z]+)\d*$/,
  /^(nvme\d+n\d+|mmcblk\d+|cciss[/!]c\d+d\d+)(?:p\d+)?$/,
  /^(\d+)(?: [a-z]:)*$/i,
];
const SCSI_NUMBERS = /^dev(8|6[5-9]|7[01]|202)-(\d+)$/;
const VOLUME =
  /^(?:dm-\d+|[a-z]:|HarddiskVolume\d+|(?!dev\d|ata-|wwn-|scsi-|nvme-|virtio-)\w+(?:--\w+)*-\w+(?:--\w+)*)$/i;
const LISTED_MAX = 12;

/** The name of the whole disk. Undefined for anything but a disk or its partition. */
function diskOf(device: string): string | undefined {
  const [, major, minor] = SCSI_NUMBERS.exec(device) ?? [];
  if (major !== undefined) return `dev${major}-${Number(minor) - (Number(minor) % 16)}`;
  return DISKS.map((form) => form.exec(device)?.[1]).find(Boolean);
}

function layerOf(device: string): Layer {
  if (diskOf(device) !== undefined) return "disk";
  if (/^_total$/i.test(device)) return "total";
  return VOLUME.test(device) ? "volume" : "unknown";
}

function isPartitionOf(device: string, others: readonly string[]): boolean {
  return others.some((other) => other !== device && other === diskOf(device));
}

/** Windows lists a disk's drive letters in its name, as in `0 C: D:`. */
function isLetterElsewhere(volume: string, disk: string): boolean {
  const letters = disk.toLowerCase().split(" ").slice(1);
  return /^[a-z]:$/i.test(volume) && /^\d/.test(disk) && !letters.includes(volume.toLowerCase());
}

/** The volumes with writes that are taken to lie on the chosen disk, though no name shows it. */
export function assumedVolumesOf(table: Table): readonly string[] {
  const written = table.devices.filter((device) => table.totalOf(device) > 0);
  return written.length === 1
    ? []
    : written.filter((device) => layerOf(device) === "volume" && !device.endsWith(":"));
}

/**
 * @param wanted the value of `--load-device`
 * @param hasLayers false for the columns of a plain CSV, which the user has picked and named
 */
export function chooseDevices(
  table: Table,
  wanted: string | undefined,
  hasLayers: boolean,
): readonly string[] {
  if (wanted !== undefined) return namedDevices(table, wanted, hasLayers);
  const written = table.devices.filter(
    (device) => table.totalOf(device) > 0 || table.flaws.has(device),
  );
  if (written.length === 0) table.refuse("shows no writes");
  if (written.length === 1) return written;
  const [disk, second] = written.filter(
    (device) => layerOf(device) === "disk" && !isPartitionOf(device, written),
  );
  // A volume that wrote more than the disk must lie on one that was not recorded. Figures are rounded.
  const isOnDisk = (device: string): boolean =>
    layerOf(device) !== "unknown" &&
    !isLetterElsewhere(device, disk ?? "") &&
    table.totalOf(device) <= 1.01 * table.totalOf(disk ?? "");
  if (hasLayers && disk !== undefined && second === undefined && written.every(isOnDisk))
    return [disk];
  return table.refuse(`has writes on several devices. ${choicesOf(table)}`);
}

function comparable(name: string): string {
  return name
    .trim()
    .replace(/^\/dev\/(?:mapper\/)?/, "")
    .replace(/\s+/g, " ")
    .toLowerCase();
}

/** Commas separate the names, but a name may hold commas too, so the longest one is taken. */
function devicesIn(parts: readonly string[], table: Table): readonly string[] {
  if (parts.length === 0) return [];
  for (let count = parts.length; count > 0; count -= 1) {
    const typed = parts.slice(0, count).join(",").trim();
    const device = table.devices.includes(typed)
      ? typed
      : table.devices.find((name) => comparable(name) === comparable(typed));
    if (device !== undefined) return [device, ...devicesIn(parts.slice(count), table)];
  }
  return table.refuse(`has no device ${JSON.stringify(parts.join(","))}. ${choicesOf(table)}`);
}

function namedDevices(table: Table, wanted: string, hasLayers: boolean): readonly string[] {
  const devices = [...new Set(devicesIn(wanted.split(","), table))];
  if (devices.length === 1) return devices;
  const disks = devices.filter((device) => layerOf(device) === "disk");
  const isApart = (device: string): boolean =>
    disks.length > 0 && disks.every((disk) => isLetterElsewhere(device, disk));
  const [layer, other] = new Set(devices.filter((device) => !isApart(device)).map(layerOf));
  if (
    (hasLayers && (other !== undefined || layer === "unknown")) ||
    devices.some((device) => isPartitionOf(device, devices))
  )
    table.refuse(
      `may list one write under each of ${devices.join(" and ")}, so they cannot be added. Name separate disks, or separate volumes`,
    );
  table.cautions.add(
    `does not show whether ${devices.join(" and ")} mirror or contain each other. Their sum would then be too high.`,
  );
  return devices;
}

function choicesOf(table: Table): string {
  const reports = table.count - table.unmeasured.size;
  const choices = table.devices
    .map((device) => ({ device, bytes: table.totalOf(device) / reports }))
    .filter(({ device, bytes }) => bytes > 0 || table.flaws.has(device))
    .sort((left, right) => right.bytes - left.bytes)
    .map(({ device, bytes }) =>
      table.flaws.has(device) || table.unitless.has(device)
        ? device
        : `${device} (${describeBytes(bytes)}/s)`,
    );
  const more =
    choices.length > LISTED_MAX ? `, or one of ${choices.length - LISTED_MAX} quieter ones` : "";
  return `Choose with --load-device: ${choices.slice(0, LISTED_MAX).join(", ")}${more}`;
}
