import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Home } from "../../device/home/home.ts";
import { OPEN_DEVICE } from "../../device/home/open-device.ts";
import type { OpenDevice } from "../../device/home/open-device.ts";
import { isObject } from "../../../dsl/support/built-ins.ts";

/**
 * Returns the internals of a `Home`, which the package does not export.
 * @throws ProtocolError `InvalidInput` for anything but a `Home` of this copy of the package
 */
export function requireHome(home: Home, caller: string): OpenDevice {
  const open = isObject(home) && OPEN_DEVICE in home ? home[OPEN_DEVICE]() : undefined;
  if (open !== undefined) return open;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${caller} takes an open Home as its first argument`,
    todo: "Pass the result of `await Home.open(options)`",
  });
}
