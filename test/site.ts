/** Bundles programs for a browser, and serves them. */
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { build } from "esbuild";

export interface SiteOptions {
  /** The file that loads the programs. A page of its own loads the first one, where not given. */
  readonly page?: string;
  readonly splitting?: boolean;
}

export interface Site {
  readonly url: string;
  readonly close: () => void;
}

/** @param programs of this repository: each is there under its own name */
export async function serve(
  programs: readonly string[],
  { page, splitting = true }: SiteOptions = {},
): Promise<Site> {
  const { outputFiles } = await build({
    entryPoints: [...programs],
    outdir: "/",
    bundle: true,
    splitting,
    write: false,
    format: "esm",
    platform: "browser",
    entryNames: "[name]",
  });
  const files = new Map(outputFiles.map(({ path, contents }) => [path, contents]));
  const [first = ""] = files.keys();
  const html =
    page === undefined
      ? `<!doctype html><script type="module" src="${first}"></script>`
      : readFileSync(page);
  const server = createServer(({ url = "" }, response) => {
    const type = url.endsWith(".js") ? "text/javascript" : "text/html";
    response.setHeader("content-type", `${type}; charset=utf-8`);
    response.end(files.get(url) ?? html);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  const at = typeof address === "object" && address !== null ? address.port : 0;
  return { url: `http://127.0.0.1:${at}`, close: () => void server.close() };
}
