/** Checks an option that limits what clients may use. */
import { ProtocolError } from "../../dsl/errors/errors.ts";

export function requirePositive(option: string, value: number): void {
  if (value === Infinity || (Number.isSafeInteger(value) && value > 0)) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${option} cannot be ${value}`,
    todo: "Pass a positive whole number, or Infinity for no limit",
  });
}
