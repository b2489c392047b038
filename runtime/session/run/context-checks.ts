/**
 * Validates a `ProtocolContext` before it runs a role. Normally a host such as `Home` or `serve`
 * makes these checks, but a context is used without one.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { membersOf } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import { hasPassedSteps } from "../../monitor/local-types.ts";
import type { RoleSecret } from "../journal/secret.ts";
import type { RoleOptions } from "./options.ts";

function refusal(
  { script, device }: RoleOptions,
  problem: Pick<ProtocolError, "code" | "what" | "todo">,
): ProtocolError {
  const where = { protocol: script.protocol, role: script.role, device: device.id };
  return new ProtocolError({ ...problem, where });
}

/** Each required option, with a member by which its type is recognised. */
const REQUIRED_OPTIONS = [
  ["session", "participants"],
  ["script", "steps"],
  ["device", "erasable"],
  ["ledger", "append"],
  ["time", "epoch"],
] as const;

function has(value: unknown, member: string): boolean {
  return typeof value === "object" && value !== null && member in value;
}

/**
 * Validates the options of a `ProtocolContext`.
 * @throws ProtocolError `InvalidInput` unless the device plays the role, and the script has its
 * actions
 */
export function requirePlayable(options: RoleOptions): void {
  const [invalid] = REQUIRED_OPTIONS.find(([name, member]) => !has(options[name], member)) ?? [];
  if (invalid !== undefined)
    throw new ProtocolError({
      code: "InvalidInput",
      what: `the option ${invalid} is missing or of another type`,
      todo: "Pass the options in docs/reference/runtime.md#protocolcontext",
    });
  const { session, script, device } = options;
  if (!membersOf(session.participants, script.role).includes(device.id))
    throw refusal(options, {
      code: "InvalidInput",
      what: "the device does not play this role in the session",
      todo: "Pass the script of its own role, or correct the session's participants",
    });
  if (hasPassedSteps([script]))
    throw refusal(options, {
      code: "InvalidInput",
      what: "the script is a contract's, and lacks its actions",
      todo: "Pass them to a DeviceAgent's start or join, or write them into the choreography",
    });
}

/**
 * Checks that the role can still be run.
 * @throws ProtocolError `InvalidState` if the role has completed, and has no journal left to replay
 */
export function requireUnfinished(options: RoleOptions, { isNew }: RoleSecret): void {
  if (isNew && ownEnd(options).isCompleted)
    throw refusal(options, {
      code: "InvalidState",
      what: "the role has already completed this session",
      todo: "Do not run it again. To have its result after a restart, store it with the option save",
    });
}

/**
 * The roles that a `ProtocolContext` has reserved, each with a function that returns true if that
 * context is paused.
 */
const claims = new WeakMap<Ledger, Map<string, () => boolean>>();

/**
 * Reserves the role for one context, because two would each run its actions. Returns a function
 * that releases it.
 * @throws ProtocolError `InvalidState` if another context has it, and is not paused
 */
export function claimRole(options: RoleOptions, isPaused: () => boolean): () => void {
  const { ledger, session, script, device } = options;
  const roles = getOrMake(claims, ledger, () => new Map<string, () => boolean>());
  const key = `${session.id} ${device.id} ${script.role}`;
  if (roles.get(key)?.() === false)
    throw refusal(options, {
      code: "InvalidState",
      what: "another context is running this role",
      todo: "Use that context, or close it first",
    });
  roles.set(key, isPaused);
  return () => void (roles.get(key) === isPaused && roles.delete(key));
}
