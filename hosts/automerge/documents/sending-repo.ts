/**
 * Finds the `Repo` that uses an adapter. automerge-repo gives a network adapter no reference to it.
 * However, a `Repo` calls the adapter's `send` from within an event of its synchronizer, which is
 * an eventemitter3 emitter with the field `repo`. So `emit` is wrapped until that first call, only
 * to note the emitter, and is then restored.
 */
import type { Repo } from "@automerge/automerge-repo/slim";
import { EventEmitter } from "eventemitter3";

export type RepoHandles = Pick<Repo, "handles">;

const { prototype } = EventEmitter;
const searches = new Set<object>();
const original = Reflect.get(prototype, "emit");
let sender: RepoHandles | undefined;

function notingEmit(this: object, ...args: Parameters<typeof original>): boolean {
  const outer = sender;
  // Read only an own data property, so that no other emitter's getter runs.
  const repo: unknown =
    args[0] === "message" ? Object.getOwnPropertyDescriptor(this, "repo")?.value : undefined;
  if (hasHandles(repo)) sender = repo;
  try {
    return original.apply(this, args);
  } finally {
    sender = outer;
  }
}

/**
 * Starts a search, and returns the function that ends it. Called within an adapter's `send`, that
 * function returns the sending `Repo`, unless the `Repo` uses another copy of eventemitter3.
 */
export function searchForRepo(): () => RepoHandles | undefined {
  const search = {};
  if (searches.size === 0 && prototype.emit === original)
    // `Reflect.set` does not throw if the application has frozen the prototype.
    Reflect.set(prototype, "emit", notingEmit);
  searches.add(search);
  return () => {
    searches.delete(search);
    if (searches.size === 0 && prototype.emit === notingEmit)
      Reflect.set(prototype, "emit", original);
    return sender;
  };
}

function hasHandles(repo: unknown): repo is RepoHandles {
  return typeof repo === "object" && repo !== null && "handles" in repo;
}
