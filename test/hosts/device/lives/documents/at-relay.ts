/** What the relay's database holds, read without the product's rules on authors, fences and cursors. */
import { isValidAutomergeUrl } from "@automerge/automerge-repo";
import type { AutomergeUrl } from "@automerge/automerge-repo";
import { requireHome } from "../../../../../hosts/automerge/documents/require-home.ts";
import { Assembly } from "../../../../../hosts/device/documents/assembly.ts";
import { decodeBatch } from "../../../../../hosts/device/documents/batch.ts";
import { isTombstone } from "../../../../../hosts/device/documents/part.ts";
import type { Part } from "../../../../../hosts/device/documents/part.ts";
import { PieceCodec } from "../../../../../hosts/device/documents/pieces.ts";
import { getOrMake } from "../../../../../runtime/get-or-make.ts";
import type { Life } from "../life.ts";
import { load } from "./app.ts";
import { DELETED, covers, shows } from "./model.ts";
import type { Copy } from "./model.ts";

/** Notes the data keys of the devices, including one that is closing. */
export async function collectKeys(life: Life): Promise<void> {
  for (const id of life.machines.keys()) {
    const { account, device } = requireHome(life.home(id), "the test");
    for (const key of await account.dataKeys.all().catch(() => []))
      getOrMake(life.model.documents.codecs, key.id, () => new PieceCodec(key, device));
  }
}

export function hostOf(life: Life, id: string): string {
  return new URL(requireHome(life.home(id), "the test").relay?.place().url ?? "").hostname;
}

export function copyAtRelay({ world, model }: Life, host: string): Copy {
  const documents = new Map<AutomergeUrl, Part[]>();
  for (const codec of model.documents.codecs.values()) {
    const assembly = new Assembly();
    for (const opened of world.relay.messages(codec.channel, host).map((one) => codec.open(one))) {
      const batch = opened.kind === "piece" ? decodeBatch(assembly.add(opened.piece)) : undefined;
      for (const { id, part } of batch?.parts ?? []) {
        const url = `automerge:${id}`;
        if (isValidAutomergeUrl(url)) getOrMake(documents, url, () => []).push(part);
      }
    }
  }
  const fieldsOf = (parts: readonly Part[]) =>
    parts.some(isTombstone) ? { [DELETED]: true } : load(parts);
  return new Map([...documents].map(([url, parts]) => [url, fieldsOf(parts)]));
}

/** Whatever a device deletes at a relay is still there in another place, since the device may be lost next. */
export function watchTruncations(life: Life): void {
  const model = life.model.documents;
  life.world.relay.onTruncate = (host, channel, truncate) => {
    if ([...model.codecs.values()].every((codec) => codec.channel !== channel)) return truncate();
    const before = copyAtRelay(life, host);
    truncate();
    const compare = (): void => {
      const after = copyAtRelay(life, host);
      for (const edit of model.edits)
        if (edit.wasAtRelay === true && shows(before, edit) && !covers(after, edit))
          model.violations.push(`the last copy of ${model.nameOf(edit)} was deleted`);
    };
    // The copy may be under a key that is new to the model.
    void collectKeys(life).then(compare);
  };
}
