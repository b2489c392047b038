/** What a store does with files, and what it finds: the same on each platform. */
import type { Files } from "../../../../runtime/platform/files.ts";

/** Uses each of its methods. */
export function use(files: Files, folder: string): readonly string[] {
  const at = (name: string): string => `${folder}/${name}`;
  const [first, second] = [Uint8Array.of(1, 2), Uint8Array.of(3)];
  const tries: boolean[] = [];
  files.makeFolder(`${folder}/below`);
  files.create(at("below/other"), second);
  files.create(at("log"), first);
  first.fill(9);
  for (const bytes of [second, new Uint8Array(), Uint8Array.of(4, 5)])
    files.append(at("log"), bytes);
  files.create(at("old"), Uint8Array.of(6));
  files.append(at("old"), Uint8Array.of(7));
  files.create(at("new"), Uint8Array.of(8));
  files.sync(at("new"));
  files.rename(at("new"), at("old"));
  tries.push(files.link(at("log"), at("copy")), files.link(at("old"), at("copy")));
  files.append(at("old"), second);
  files.create(at("gone"), second);
  files.remove(at("gone"));
  files.syncFolder(folder);
  for (const fail of [
    () => files.create(at("log"), second),
    () => files.read(at("gone")),
    () => files.remove(at("gone")),
    () => files.rename(at("gone"), at("log")),
  ]) {
    tries.push(isDone(fail));
  }
  return [tries.join(), ...found(files, folder)];
}

/** All that is there. */
export function found(files: Files, folder: string): readonly string[] {
  const names = [...files.list(folder)].toSorted();
  return names.map((name) => `${name}: ${files.read(`${folder}/${name}`).join()}`);
}

function isDone(deed: () => unknown): boolean {
  try {
    deed();
    return true;
  } catch {
    return false;
  }
}
