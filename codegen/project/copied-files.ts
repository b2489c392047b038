/** Relates the files of a workspace package's copy in node_modules to their originals. */
import { ts } from "ts-morph";
import { compilerHost } from "../files/compiler-host.ts";
import type { Copy } from "../reach/local-packages.ts";

/** The fields of a package.json that select its code. Package managers may rewrite others in a copy. */
const codeFields: readonly string[] = ["version", "type", "main", "exports", "imports"];

/** Returns the file from which `path` was copied, if that exists. */
export function originalOf({ folder, original }: Copy, path: string): string | undefined {
  const file = original === undefined ? undefined : original + path.slice(folder.length);
  return file !== undefined && compilerHost.fileExists(file) ? file : undefined;
}

/** Returns `path` or its package.json, if it differs from its original. */
export function staleFileOf(
  copy: Copy,
  path: string,
): { readonly copied: string; readonly original: string } | undefined {
  const compared = [
    { copied: path, contentOf: textOf },
    { copied: `${copy.folder}/package.json`, contentOf: codeFieldsOf },
  ];
  for (const { copied, contentOf } of compared) {
    const original = originalOf(copy, copied);
    if (original !== undefined && contentOf(original) !== contentOf(copied))
      return { copied, original };
  }
  return undefined;
}

function textOf(path: string): string | undefined {
  return compilerHost.readFile(path)?.replaceAll("\r\n", "\n");
}

function codeFieldsOf(path: string): string {
  const manifest: unknown = ts.readConfigFile(path, compilerHost.readFile).config;
  if (typeof manifest !== "object" || manifest === null) return "";
  return JSON.stringify(codeFields.map((field): unknown => Reflect.get(manifest, field)));
}
