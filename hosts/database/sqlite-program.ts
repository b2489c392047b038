/**
 * The program of SQLite's child process (see sqlite-process.ts), and the modules that it loads.
 *
 * The child resolves no module itself. It asks its parent for each one, so it gets the files that
 * the parent loaded through `NODE_PATH`, Yarn's Plug'n'Play or any other hook. Passing on the
 * parent's options instead would also run the application's preloaded code in the child.
 */
import Sqlite from "libsql";
import { errorMessage } from "../../dsl/support/built-ins.ts";
import { errorCode, fs, requireNodeModule } from "../../runtime/platform/node-host.ts";

/**
 * The child's program. It is a string, because a bundler would omit a separate file and rewrite a
 * function. Each message is a 32-bit length followed by a V8-serialized value.
 *
 * - The child ignores the signals that supervisors send to all of a service's processes, since the
 *   parent still writes as it shuts down.
 * - It exits with its parent, and without a checkpoint, because an operator may already be copying
 *   the files.
 * - It forces garbage collection on close, because libsql closes a file only after the finalizers
 *   of its statements have run.
 */
export const PROGRAM = `
  const { readSync, writeSync } = require("node:fs");
  const { isBuiltin } = require("node:module");
  const { dirname } = require("node:path");
  const { deserialize, serialize } = require("node:v8");
  const { compileFunction } = require("node:vm");
  process.title = "aura-sqlite";
  for (const name of ["HUP", "INT", "QUIT", "TERM", "USR1", "USR2"]) process.on("SIG" + name, () => {});
  process.on("exit", () => process.kill(process.pid, "SIGKILL"));
  const connections = new Map();
  const modules = new Map();
  let lastId = 0;
  let Sqlite;

  function transfer(move, bytes) {
    for (let at = 0; at < bytes.length; ) {
      try {
        at += move(3, bytes, at, bytes.length - at) || process.exit();
      } catch (error) {
        if (error.code !== "EINTR") throw error;
      }
    }
    return bytes;
  }
  function send(message) {
    const frame = Buffer.concat([Buffer.alloc(4), serialize(message)]);
    frame.writeUInt32LE(frame.length - 4);
    transfer(writeSync, frame);
  }
  function receive() {
    const length = transfer(readSync, Buffer.allocUnsafe(4)).readUInt32LE();
    return deserialize(transfer(readSync, Buffer.allocUnsafe(length)));
  }
  function load(name, from) {
    if (isBuiltin(name)) return require(name);
    send({ needs: [name, from] });
    const { file, source, error } = receive();
    if (error) throw Object.assign(new Error(), error);
    if (modules.has(file)) return modules.get(file).exports;
    const module = { exports: {} };
    modules.set(file, module);
    if (source === undefined) process.dlopen(module, file);
    else if (file.endsWith(".json")) module.exports = JSON.parse(source);
    else
      compileFunction(source, ["exports", "require", "module", "__filename", "__dirname"], { filename: file })
        .call(module.exports, module.exports, (next) => load(next, file), module, file, dirname(file));
    return module.exports;
  }
  function perform([method, id, argument]) {
    if (method === "load") return void (Sqlite = load("libsql"));
    if (method === "open") {
      connections.set(++lastId, { sqlite: new Sqlite(argument, { timeout: 0 }), statements: new Map() });
      return lastId;
    }
    const { sqlite, statements } = connections.get(id);
    if (method === "rollBack") return void (sqlite.inTransaction && sqlite.exec("ROLLBACK"));
    if (method === "close") return void (connections.delete(id), sqlite.close());
    return argument.map(([kind, sql, parameters]) => {
      if (kind === "exec") return void sqlite.exec(sql);
      if (!statements.has(sql)) statements.set(sql, sqlite.prepare(sql));
      try {
        const result = statements.get(sql)[kind](parameters);
        return kind === "run" ? result.changes : result;
      } catch (error) {
        statements.delete(sql);
        throw error;
      }
    });
  }
  function reply(outcome) {
    send(outcome);
    setImmediate(serve);
  }
  function serve() {
    const request = receive();
    const outcome = {};
    try {
      outcome.value = perform(request);
    } catch ({ message, code, rawCode }) {
      outcome.error = { message, code, rawCode };
    }
    if (request[0] !== "close") return reply(outcome);
    gc();
    setImmediate(() => setImmediate(reply, outcome));
  }
  reply({});`;

/** The answer to the child's request for a module. A native addon has no `source`. */
type ModuleAnswer =
  | { readonly file: string; readonly source: string | undefined }
  | { readonly error: { readonly message: string; readonly code: string } };

/**
 * Returns the module that this process has for a `require` of the child.
 * @param from the file that requires it, or `undefined` for libsql itself
 */
export function moduleForChild(name: string, from: string | undefined): ModuleAnswer {
  try {
    const file = fileOf(name, from);
    // Look up `readFileSync` now, because Plug'n'Play replaces it with one that reads archives.
    return { file, source: file.endsWith(".node") ? undefined : fs().readFileSync(file, "utf8") };
  } catch (error) {
    return { error: { message: errorMessage(error), code: errorCode(error) } };
  }
}

/**
 * Returns a module's path. The module cache is searched first, because `require.resolve` bypasses
 * some hooks, and in a bundle `import.meta.url` may be missing or refer to the build machine.
 */
function fileOf(name: string, from: string | undefined): string {
  const { createRequire } = requireNodeModule("node:module");
  const requireFrom = createRequire(from ?? process.execPath);
  const exports: unknown = from === undefined ? Sqlite : requireFrom(name);
  return (
    Object.values(requireFrom.cache).find((module) => module?.exports === exports)?.filename ??
    createRequire(from ?? (import.meta.url || process.execPath)).resolve(name)
  );
}
