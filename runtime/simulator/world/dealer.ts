/**
 * Deals the threshold keys that a simulated choreography names in its header. The dealer knows each
 * whole key, which is why real devices generate theirs together instead.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { isBuiltInKey } from "../../../dsl/model/keys.ts";
import type { PublicPackage } from "../../../dsl/model/keys.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { seededEntropy } from "../../crypto/entropy.ts";
import { equalBytes } from "../../crypto/hash.ts";
import { packageHash, publicPackageOf } from "../../crypto/key-package.ts";
import { scalarFrom } from "../../crypto/ristretto.ts";
import { commitmentsTo, drawPolynomial, shareAt } from "../../crypto/secret-sharing.ts";
import { detached } from "../../event/detached.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { KeyHolder } from "../../session/role/key-holder.ts";
import { warnOnce } from "../../warning.ts";
import type { Dealing } from "../trial.ts";
import { unknownDevice } from "./device.ts";

interface Dealt {
  readonly publicPackage: PublicPackage;
  /** The members' shares, in their order. */
  readonly shares: readonly Uint8Array[];
}

/** The id of the account that owns every simulated key. */
const ACCOUNT = "0".repeat(64);

export class Dealer {
  readonly #devices: readonly string[];
  /** The sharings that sessions may use. A key has several if its sessions have different families. */
  readonly #sharings = new Map<string, Dealt>();
  /** The sharing that a test has chosen for all sessions of a key, by the key's name. */
  readonly #chosen = new Map<string, Dealt>();
  /** The names of the keys that sessions have had. */
  readonly #used = new Set<string>();
  #resharings = 0;

  constructor(devices: readonly string[]) {
    this.#devices = devices;
  }

  /** Deals a key to the holders that its later sessions will have. */
  choose(name: string, dealing: Dealing): PublicPackage {
    const dealt = this.#deal(name, dealing);
    this.#chosen.set(name, dealt);
    return detached(dealt.publicPackage);
  }

  /** Like `choose`, but with new shares, which make those of the key's open sessions stale. */
  reshare(name: string, dealing: Dealing): PublicPackage {
    this.#requireValid(name, dealing);
    for (const [id, { publicPackage }] of this.#sharings)
      if (publicPackage.keyset === name) this.#sharings.delete(id);
    this.#resharings += 1;
    return this.choose(name, dealing);
  }

  /** Returns a key's package for a session: the chosen one, or else one for these holders. */
  packageFor(name: string, dealing: Dealing): PublicPackage {
    return detached((this.#chosen.get(name) ?? this.#deal(name, dealing)).publicPackage);
  }

  /** Warns if a session gets a key by default, while the test has dealt one that no session has named. */
  noteUse(names: readonly string[]): void {
    for (const name of names) this.#used.add(name);
    const unused = [...this.#chosen.keys()].find((name) => !this.#used.has(name));
    const undealt = names.find((name) => !this.#chosen.has(name));
    if (unused !== undefined && undealt !== undefined)
      warnOnce(
        `dealKey has dealt the key ${unused}, but the choreography's key is ${undealt}, which is dealt by default. Pass dealKey the name in the header.`,
      );
  }

  /** Returns the keys as one device has them. */
  holderFor(device: string): KeyHolder {
    const all = (): readonly Dealt[] => [...this.#sharings.values()];
    return {
      account: ACCOUNT,
      device,
      currentPackage: (name) => this.packageFor(name, { members: this.#devices }),
      statusOf: (shared) => {
        const hash = packageHash(shared);
        const isCurrent = all().some((each) => equalBytes(packageHash(each.publicPackage), hash));
        return isCurrent ? "current" : "reshared";
      },
      shares: () =>
        all().flatMap(({ publicPackage, shares }) => {
          const secret = shares[publicPackage.members.indexOf(device)];
          return secret === undefined ? [] : [{ secret, publicPackage }];
        }),
      hasKey: () => true,
      isRemoved: () => false,
      watch: () => () => undefined,
    };
  }

  /** The key itself depends only on its name, so that a ciphertext for it fits every simulation. */
  #deal(name: string, dealing: Dealing): Dealt {
    const threshold = this.#requireValid(name, dealing);
    const members = [...dealing.members];
    const id = [name, threshold, ...members].join(" ");
    return getOrMake(this.#sharings, id, () => {
      const secret = scalarFrom(seededEntropy("simulated key", name)(64));
      const random = seededEntropy("simulated sharing", id, String(this.#resharings));
      const polynomial = drawPolynomial(threshold, random, secret);
      const about = { account: ACCOUNT, keyset: name, members };
      return {
        publicPackage: publicPackageOf(about, commitmentsTo(polynomial)),
        shares: members.map((_, index) => shareAt(polynomial, index + 1)),
      };
    });
  }

  /** Checks a dealing, and returns its threshold. */
  #requireValid(name: string, dealing: Dealing): number {
    const { members, threshold = Math.floor(members.length / 2) + 1 } = dealing;
    if (isBuiltInKey(name))
      throw new ProtocolError({
        code: "InvalidInput",
        what: `only the built-in protocols can use the key ${name}`,
        todo: "Pass dealKey a name from the choreography's keys",
      });
    const stranger = members.find((id) => !this.#devices.includes(id));
    if (stranger !== undefined) throw unknownDevice(stranger, this.#devices);
    const isPossible = Number.isInteger(threshold) && threshold >= 1 && threshold <= members.length;
    if (isPossible && new Set(members).size === members.length) return threshold;
    throw new ProtocolError({
      code: "InvalidInput",
      what: `the key ${name} cannot be dealt to ${members.join(", ") || "nobody"} with the threshold ${threshold}`,
      todo: "List each holder once, and give a threshold from 1 to their number",
    });
  }
}

/** Returns a key's default holders: the devices of the families, or all participants if there is no family. */
export function holdersAmong(participants: Participants): readonly string[] {
  const players = Object.values(participants);
  const families = players.filter((each) => typeof each !== "string");
  return [...new Set((families.length > 0 ? families : players).flat())].toSorted();
}
