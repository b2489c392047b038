/** What must hold for recovery kits between operations. */
import assert from "node:assert/strict";
import { openDataKeys, openKey } from "../../../../../hosts/device/kits/reading/open-keys.ts";
import { kitSecrets } from "../../../../../hosts/device/kits/paper/secrets.ts";
import { seedOf } from "../../../../../hosts/device/kits/paper/words.ts";
import { withKitView } from "../../../../../hosts/device/kits/reading/look-up.ts";
import type { VisitOptions } from "../../../../../hosts/device/kits/reading/relay-visit.ts";
import { recoverAccount } from "../../../../../hosts/device/index.ts";
import { copyAtRelay, hostOf } from "../documents/at-relay.ts";
import { covers } from "../documents/model.ts";
import type { Life } from "../life.ts";
import { ADVICE, validKits } from "./calls.ts";
import type { PaperKit } from "./model.ts";
import type { KitView } from "../../../../../hosts/device/kits/reading/look-up.ts";
import { deviceOf } from "../../parts.ts";

/** @param online the devices that are online and have the latest constitution */
export async function checkKits(
  life: Life,
  online: readonly string[],
  isTogether: boolean,
): Promise<void> {
  const { papers } = life.model.kits;
  const opened = new Set<string>();
  for (const id of papers.size > 0 ? online : []) {
    const { kits, pending, recoverable } = await life.home(id).status();
    assert.deepEqual(
      kits.map((kit) => kit.id),
      life.kits,
    );
    for (const { id: name, recoverable: isCounted, cooldown = 0 } of kits) {
      const kit = papers.get(name);
      assert(isCounted || !isTogether, `${id} does not count ${name} at rest`);
      assert(!isCounted || (recoverable && kit?.isBehind === false), `${id} counts ${name}`);
      if (kit === undefined) continue;
      assert.equal(cooldown, kit.cooldown);
      const advice = pending.filter(({ subject }) => subject === name).map(({ error }) => error);
      assert(
        !kit.isBehind || advice.some((text) => isToReplace(text)),
        `${id} does not say to replace ${name}, but: ${advice.join()}`,
      );
      if (!isCounted || opened.has(name)) continue;
      opened.add(name);
      await checkOpens(life, id, kit);
    }
  }
  if (isTogether) await checkRevoked(life);
  checkNoSeed(life);
}

function isToReplace(advice = ""): boolean {
  return advice.includes(ADVICE.behind) || advice.includes(ADVICE.unfinished);
}

/** Reads the relay with the words alone. Unlike `checkKit`, that has no device upload anything. */
function readWith<Result>(
  { world }: Life,
  host: string,
  kit: PaperKit,
  use: (view: KitView) => Promise<Result>,
): Promise<Result> {
  const options: VisitOptions = {
    connect: async (url) => world.relay.connect(() => true, url),
    time: world.device("reader").options().time,
    signal: undefined,
  };
  return withKitView(`ws://${host}`, kitSecrets(seedOf(kit.words)), options, use);
}

async function checkOpens(life: Life, id: string, kit: PaperKit): Promise<void> {
  const { world, model } = life;
  const [home, host] = [life.home(id), hostOf(life, id)];
  const { hash, keys } = home.constitution;
  const dataKeys = await world.run(deviceOf(home).account.dataKeys.all());
  const claim = `${id} counts ${kit.id}, but its words`;
  await world.run(
    readWith(life, host, kit, async (view) => {
      assert(view.ledger.state.past(hash) !== undefined, `${claim} find other members`);
      if (view.ledger.state.constitution.hash !== hash) return;
      for (const key of keys)
        assert((await openKey(view, key)) !== undefined, `${claim} lack ${key.keyset}`);
      const found = new Set((await openDataKeys(view)).map((key) => key.id));
      for (const key of dataKeys) assert(found.has(key.id), `${claim} lack a data key`);
    }),
  );
  const copy = copyAtRelay(life, host);
  for (const edit of model.documents.edits.filter(({ isAtRelay }) => isAtRelay))
    assert(covers(copy, edit), `${claim} lack ${model.documents.nameOf(edit)}`);
}

/** The words of a revoked kit set up no device. A relay that the account has moved to since does not know them. */
async function checkRevoked(life: Life): Promise<void> {
  const valid = validKits(life);
  for (const kit of life.model.kits.papers.values()) {
    if (valid.includes(kit)) continue;
    const on = life.pick(life.callers);
    const relay = `ws://${hostOf(life, on)}`;
    const options = life.world.device("thief").options();
    await assert.rejects(
      life.world.run(recoverAccount(options, "thief", { relay, words: kit.words }, options.time)),
      { code: "NotAdmitted" },
      `the revoked ${kit.id} is not refused`,
    );
  }
}

/** The key store encrypts its files, so the seed's own record shows by its name. */
export function hasSeedRecord(life: Life, id: string): boolean {
  const { folders } = life.world.device(id).disk.backup();
  return [...folders.values()].some((files) =>
    [...files.keys()].some((path) => path.includes("kit-seed")),
  );
}

function checkNoSeed(life: Life): void {
  const { world, model } = life;
  const secrets = [...model.kits.papers.values()].flatMap(({ words }) => {
    const seed = Buffer.from(seedOf(words));
    return [seed, seed.toString("hex"), words.slice(0, 4).join(" "), words.slice(0, 4).join()];
  });
  if (secrets.length === 0) return;
  const places = new Map<string, readonly Uint8Array[]>();
  for (const host of ["relay.invalid", ...life.movedTo]) places.set(host, world.relay.stored(host));
  for (const [id, { disk }] of world.devices) {
    assert(!hasSeedRecord(life, id), `${id} keeps a kit's seed`);
    const folders = [...disk.backup().folders.values()];
    places.set(
      id,
      folders.flatMap((files) => [...files.values()]),
    );
  }
  for (const [place, contents] of places) {
    const all = Buffer.concat(contents);
    assert(
      secrets.every((secret) => all.indexOf(secret) < 0),
      `${place} stores a kit's words`,
    );
  }
}
