import { OPEN_DEVICE } from "../../../hosts/device/home/open-device.ts";
import type { Home } from "../../../hosts/device/index.ts";

/** The parts behind a `Home`, for tests that inspect them or inject a fault. */
export function deviceOf(home: Home) {
  const device = home[OPEN_DEVICE]();
  if (device === undefined) throw new TypeError("not a Home");
  return device;
}
