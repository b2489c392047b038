/** Chooses and checks the public packages that a session's opening record pins. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { isBuiltInKey } from "../../../dsl/model/keys.ts";
import type { PublicPackage } from "../../../dsl/model/keys.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { isObject } from "../../../dsl/support/built-ins.ts";
import { equalBytes } from "../../crypto/hash.ts";
import { isConsistent } from "../../crypto/key-package.ts";
import { detached } from "../../event/detached.ts";
import { peerText } from "../../event/peer-text.ts";
import { deviceNameOf } from "../../event/pinned-keys.ts";
import type { Session } from "../../event/session.ts";
import { fits, publicPackage } from "../../schema.ts";
import type { KeyHolder } from "../role/key-holder.ts";

interface WithScripts {
  readonly name: string;
  readonly scripts: Readonly<Record<string, Script>>;
}

/** Returns the names of the keys in a protocol's header. */
function keyNamesOf({ scripts }: Pick<WithScripts, "scripts">): readonly string[] {
  return Object.values(scripts)[0]?.keys ?? [];
}

/**
 * Refuses a protocol with `keys` on a host that has no account.
 * @param host the name of the function or command, for the error
 * @throws ProtocolError `InvalidInput`
 */
export function requireKeyless(protocol: WithScripts, host: string): void {
  const [name] = keyNamesOf(protocol);
  if (name === undefined) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `the roles of ${protocol.name} can read a share of the key ${name}, but ${host} has no account, and so no shares`,
    todo: "Run it on Home, among an account's devices or with contacts, and test it with fleet. If no role reads a share, remove keys from the header and pass the public key in params",
    where: { protocol: protocol.name },
  });
}

/**
 * Returns the packages for a new session: those that the starter has passed, and otherwise its account's.
 * @param allowsForeign true between contacts, where a key may belong to another party's account
 * @throws ProtocolError `InvalidInput` for a package that does not fit; `InvalidState` if the account has no such key
 */
export function keysToPin(
  protocol: WithScripts,
  given: unknown,
  holder: KeyHolder | undefined,
  allowsForeign: boolean,
): Session["keys"] {
  const names = keyNamesOf(protocol);
  if (names.length === 0 && given === undefined) return undefined;
  const where = { protocol: protocol.name };
  const refuse = (what: string, todo: string): never => {
    throw new ProtocolError({ code: "InvalidInput", what, todo, where });
  };
  const todo =
    "Pass keys: { NAME: publicPackage }, as home.publicPackage(NAME) returns it on a holder";
  const passed = new Map(Object.entries<unknown>(isObject(given) ? { ...given } : {}));
  const unnamed = [...passed.keys()].find((name) => !names.includes(name));
  if (given !== undefined && (!isObject(given) || Array.isArray(given)))
    refuse("keys is not an object of public packages", todo);
  if (unnamed !== undefined)
    refuse(`the header of ${protocol.name} has no key '${peerText(unnamed)}'`, todo);
  if (holder === undefined) requireKeyless(protocol, "this agent");
  if (holder === undefined || names.length === 0) return undefined;
  const entries = names.map((name) => {
    const shared = passed.get(name) ?? ownPackage(holder, name, allowsForeign);
    if (!fits(publicPackage, shared)) return refuse(`keys.${name} is not a public package`, todo);
    const fault = packageFault(name, shared, holder, allowsForeign);
    if (fault !== undefined) refuse(fault, todo);
    if (shared.account === holder.account && holder.statusOf(shared) !== "current")
      throw new ProtocolError({
        code: "InvalidState",
        reason: "StaleKey",
        what: `keys.${name} is not the account's current sharing of that key`,
        todo: "Leave keys out for a key of this device's own account",
        where,
      });
    return [name, shared] as const;
  });
  return detached(Object.fromEntries(entries));
}

/** Between contacts, a key that this account lacks is most likely theirs. */
function ownPackage(holder: KeyHolder, name: string, allowsForeign: boolean): PublicPackage {
  try {
    return holder.currentPackage(name);
  } catch (error) {
    if (!allowsForeign || !(error instanceof ProtocolError) || error.code !== "InvalidState")
      throw error;
    const { what, where } = error;
    const todo = `For a contact's key, pass keys: { ${name}: publicPackage }, as home.publicPackage returns it there. For this account's own: ${error.todo}`;
    throw new ProtocolError({ code: "InvalidState", what, todo, where });
  }
}

/**
 * Returns the reason why a session's pinned keys do not fit its script or its participants. It does
 * not compare them with the account's.
 */
export function pinFault(
  session: Pick<Session, "keys" | "deviceNames" | "participants">,
  script: Pick<Script, "keys">,
  holder: KeyHolder,
  isBetweenParties: boolean,
): string | undefined {
  const pinned = Object.entries(session.keys ?? {});
  if (
    pinned
      .map(([name]) => name)
      .toSorted()
      .join() !== (script.keys ?? []).toSorted().join()
  )
    return "the session does not pin the keys of the choreography's header";
  // Renamed holders would have their honest contributions checked against each other's verifying shares.
  if (session.deviceNames !== undefined && !isBetweenParties) return "the session renames devices";
  return pinned
    .map(
      ([name, shared]) =>
        packageFault(name, shared, holder, isBetweenParties) ?? repeatedHolder(session, shared),
    )
    .find((fault) => fault !== undefined);
}

/**
 * Returns the reason why a pinned key is not the one that this device's application expects: the one that
 * it has passed, or else its own account's key of that name, if there is one. A contact could otherwise
 * have a role encrypt to a key of the contact's, or trust that key's holders.
 */
export function unexpectedKey(
  { keys = {} }: Pick<Session, "keys">,
  expected: Session["keys"],
  holder: KeyHolder,
): string | undefined {
  for (const [name, { account, groupKey }] of Object.entries(keys)) {
    const passed: unknown = expected?.[name];
    if (passed === undefined && account !== holder.account && holder.hasKey(name))
      return `the session's key ${name} is another account's. Its starter must pass this account's public package as keys, or this device's handler the other's`;
    if (
      passed !== undefined &&
      !(fits(publicPackage, passed) && equalBytes(passed.groupKey, groupKey))
    )
      return `the session's key ${name} is not the one in this device's keys`;
  }
  return undefined;
}

function packageFault(
  name: string,
  shared: PublicPackage,
  holder: KeyHolder,
  allowsForeign: boolean,
): string | undefined {
  if (isBuiltInKey(name)) return `only the built-in protocols can use the key ${name}`;
  if (shared.keyset !== name) return `the package for ${name} is that of another key`;
  // The account's own package is checked by its hash, which is cheaper.
  if (shared.account === holder.account) return undefined;
  if (!allowsForeign) return `the key ${name} belongs to another account`;
  return isConsistent(shared) ? undefined : `the public package of ${name} is damaged`;
}

/** Anyone can choose any name for a card, so two members of a family can claim the same share. */
function repeatedHolder(
  session: Pick<Session, "deviceNames" | "participants">,
  { keyset, members }: PublicPackage,
): string | undefined {
  for (const [role, players] of Object.entries(session.participants)) {
    const names = [players].flat().map((id) => deviceNameOf(session, id));
    const twice = names.find((name, at) => members.includes(name) && names.indexOf(name) < at);
    if (twice !== undefined)
      return `two cards of the role ${role} are named ${twice}, and only one can hold that share of ${keyset}`;
  }
  return undefined;
}
