/**
 * Fails a life whose secrets the wrong parties can read together: the removed members, fewer guardians than the
 * threshold, and the relay. Each secret is judged by what its writer knew, since an offline device uses an old key.
 */
import assert from "node:assert/strict";
import { secretNotes } from "../../../../../hosts/device/account/secret-records.ts";
import type { Home, HomeStatus } from "../../../../../hosts/device/index.ts";
import { kitSecrets } from "../../../../../hosts/device/kits/paper/secrets.ts";
import { seedOf } from "../../../../../hosts/device/kits/paper/words.ts";
import { utf8ToBytes } from "../../../../../runtime/crypto/hash.ts";
import { getOrMake } from "../../../../../runtime/get-or-make.ts";
import type { Constitution } from "../../../../../runtime/index.ts";
import { deviceOf } from "../../parts.ts";
import type { World } from "../../world/world.ts";
import { Choices } from "./choices.ts";
import { Coalition } from "./coalition.ts";
import { Evidence } from "./evidence.ts";
import { Loot } from "./loot.ts";
import { rebuild } from "./threshold-keys.ts";

export const MARK = "<secret ";

export interface Knowledge {
  readonly writer: string;
  /** The members that the writer knew to be removed or lost. */
  readonly outsiders: readonly string[];
  /** In `Choices`. */
  readonly period: number;
}

interface Secret extends Knowledge {
  readonly name: string;
  /** The guardians that have a role in its session. */
  readonly readers?: readonly string[];
  readonly findWith: (coalition: Coalition, evidence: Evidence) => string | undefined;
}

export class Observer {
  readonly choices = new Choices();
  readonly #loot: Loot;
  readonly #secrets: Secret[] = [];
  readonly #guardians = new Set<string>();
  /** The new devices of recoveries that ended before any guardian could release. */
  readonly #strangers = new Set<string>();
  readonly #editors = new Set<string>();
  #marks = 0;

  constructor(world: World) {
    this.#loot = new Loot(world);
    this.#loot.onEvent = (event, home) => {
      if (!secretNotes.NewDataKey.matches(event) || event.author !== home.id) return;
      const { id } = event.payload;
      this.#secrets.push({
        ...this.knowledgeOf(home),
        name: `the data key ${id}`,
        findWith: (coalition, { dataKeys }) =>
          coalition.find(dataKeys.get(id) ?? assert.fail(`the observer has missed ${id}`)),
      });
    };
  }

  watch(home: Home): void {
    this.#loot.watch(home);
    if (home.constitution.members.some(({ id, kind }) => id === home.id && kind === "guardian"))
      this.#guardians.add(home.id);
  }

  watchStranger(home: Home): void {
    this.#loot.watch(home);
    this.#strangers.add(home.id);
  }

  addKit(id: string, words: readonly string[]): void {
    const { signing, sealing } = kitSecrets(seedOf(words));
    this.#loot.of(id).signing.push(signing.secretKey);
    this.#loot.of(id).sealing.push(sealing);
  }

  /** @param lost devices that are still members */
  knowledgeOf(home: Home, lost: readonly string[] = []): Knowledge {
    const { ledger } = deviceOf(home).account;
    const removed = ledger.state.constitution.former.map(({ id }) => id);
    const outsiders = [...new Set([...removed, ...lost])].filter((id) => id !== home.id);
    return { writer: home.id, outsiders, period: this.choices.knownTo(ledger) };
  }

  newMark(): string {
    return `${MARK}${(this.#marks += 1)}>`;
  }

  addCiphertext(knowledge: Knowledge, mark: string, ciphertext: Uint8Array): void {
    const needle = utf8ToBytes(mark);
    const findWith: Secret["findWith"] = (coalition) => coalition.find(needle, ciphertext);
    this.#secrets.push({ ...knowledge, name: `the plaintext ${mark}`, findWith });
  }

  addSessionMark(knowledge: Knowledge, mark: string, readers: readonly string[]): void {
    const needle = utf8ToBytes(mark);
    const findWith: Secret["findWith"] = (coalition) => coalition.find(needle);
    this.#secrets.push({ ...knowledge, name: `a session's ${mark}`, readers, findWith });
  }

  /** Only a device's first edit after it has learnt something is searched for. It is the likeliest to get an old key. */
  addEdit(knowledge: Knowledge, name: string, hash: string): void {
    const { size } = this.#editors;
    if (this.#editors.add(JSON.stringify(knowledge)).size === size) return;
    const needle = utf8ToBytes(hash);
    this.#secrets.push({ ...knowledge, name, findWith: (one) => one.findInDocuments(needle) });
  }

  /** Tries every secret with every coalition that must not read it. Run it once, at the end of the life. */
  async judge(): Promise<void> {
    const evidence = new Evidence(this.#loot);
    const coalitions = new Map<string, Promise<Coalition>>();
    for (const { name, writer, period, readers = [], findWith, ...known } of this.#secrets) {
      const outsiders = [...known.outsiders, ...this.#strangers].toSorted();
      const candidates = [...this.#guardians].filter(
        (id) => ![...outsiders, ...readers].includes(id),
      );
      for (const guardians of subsets(candidates, this.choices.lowestSince(period) - 1)) {
        const members = { outsiders, guardians };
        const make = (): Promise<Coalition> => Coalition.of(evidence, members);
        const route = findWith(
          await getOrMake(coalitions, JSON.stringify(members), make),
          evidence,
        );
        assert(
          route === undefined,
          `the observer reads ${name} of ${writer} through ${route}, with ${JSON.stringify(members)}`,
        );
      }
    }
  }

  /** A key shows as exposed if the removed devices' last key stores rebuild it, and not unless their shares ever did. */
  checkExposed(id: string, { former, keys }: Constitution, status: HomeStatus): void {
    const removed = former.filter(({ kind }) => kind === "device").map((one) => one.id);
    const [last, ever] = (["lastShares", "shares"] as const).map((held) =>
      removed.flatMap((one) =>
        [...this.#loot.of(one)[held].values()].map((share) => [one, share] as const),
      ),
    );
    for (const { keyset, groupKey } of keys) {
      const isShown = status.keys.some((key) => key.keyset === keyset && key.exposed === true);
      assert.equal(
        rebuild(groupKey, (isShown ? ever : last) ?? []) !== undefined,
        isShown,
        `${id} is wrong to show ${keyset} as ${isShown ? "exposed" : "not exposed"} to ${removed.join()}`,
      );
    }
  }
}

/** Returns the largest subsets of at most this size. */
function subsets(items: readonly string[], size: number): readonly (readonly string[])[] {
  if (size >= items.length) return [items];
  if (size <= 0) return [[]];
  return items.flatMap((item, at) =>
    items.length - at < size
      ? []
      : subsets(items.slice(at + 1), size - 1).map((rest) => [item, ...rest]),
  );
}
