/** What an editor is told of a choreography that is being written, by TypeScript 6.0's language service. */
import ts from "typescript-6.0";

const root = process.cwd();

export interface HoverText {
  readonly description: string;
  /** Each tag with its text, as in `@tier everyday`. */
  readonly tags: readonly string[];
}

export interface Editor {
  /** What is offered where the last `cursor`, a `|` by default, stands in `text`. */
  readonly offers: (text: string, cursor?: string) => readonly string[];
  /** The doc comment that hover shows at each of the offsets in `text`. */
  readonly hover: (text: string, offsets: readonly number[]) => readonly HoverText[];
  /** Opens `text` and asks for everything that an editor shows after a keystroke at `at`. */
  readonly type: (text: string, at: number) => void;
  /** The type instantiations since the text last changed. */
  readonly instantiations: () => number;
}

/**
 * An editor with one file open, which is at `path` as far as its imports are concerned. The package's name resolves to
 * the sources, or with `isBuilt` to dist/, as it does for a user.
 */
export function openEditor(path: string, { isBuilt = false } = {}): Editor {
  const config = ts.readConfigFile(`${root}/tsconfig.json`, (file) => ts.sys.readFile(file));
  const { options } = ts.parseJsonConfigFileContent(config.config, ts.sys, root);
  if (isBuilt) delete options.outDir;
  const file = `${root}/${path}`;
  let open = { text: "", version: 0 };
  const service = ts.createLanguageService({
    getScriptFileNames: () => [file],
    getScriptVersion: (name) => (name === file ? String(open.version) : "0"),
    getScriptSnapshot: (name) => {
      const text = name === file ? open.text : ts.sys.readFile(name);
      return text === undefined ? undefined : ts.ScriptSnapshot.fromString(text);
    },
    getCurrentDirectory: () => root,
    getCompilationSettings: () => options,
    getDefaultLibFileName: (given) => ts.getDefaultLibFilePath(given),
    fileExists: (name) => name === file || ts.sys.fileExists(name),
    readFile: (name) => ts.sys.readFile(name),
    directoryExists: (name) => ts.sys.directoryExists(name),
  });
  const show = (text: string) => {
    open = { text, version: open.version + 1 };
  };
  return {
    offers: (text, cursor = "|") => {
      const at = text.lastIndexOf(cursor);
      show(text.slice(0, at) + text.slice(at + cursor.length));
      const found = service.getCompletionsAtPosition(file, at, {});
      return (found?.entries ?? []).map(({ name }) => name);
    },
    hover: (text, offsets) => {
      show(text);
      return offsets.map((at) => {
        const { documentation, tags = [] } = service.getQuickInfoAtPosition(file, at) ?? {};
        return {
          description: ts.displayPartsToString(documentation),
          tags: tags.map((tag) => `@${tag.name} ${ts.displayPartsToString(tag.text)}`),
        };
      });
    },
    type: (text, at) => {
      show(text);
      service.getSemanticDiagnostics(file);
      service.getCompletionsAtPosition(file, at, {});
    },
    instantiations: () => service.getProgram()?.getInstantiationCount() ?? Number.NaN,
  };
}
