/** The syntax tree of a Scribble file, with source positions. */
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import { ProtocolError } from "../../dsl/index.ts";

export interface Name {
  readonly text: string;
  readonly place: SourceLocation;
}

/** One value in a message's payload, such as `String`, `x: int` or `java.util.List`. */
export interface PayloadItem {
  /** The value's name, if the source gives one. */
  readonly name?: string;
  readonly type: Name;
}

/** A message signature: `label(T1, T2)`, or the bare name of a declared signature. */
export interface Signature {
  readonly name: Name;
  /**
   * The message's payload types. Absent for a bare name, which may stand for a declared signature
   * or a parameter.
   */
  readonly payload?: readonly PayloadItem[];
}

export interface MessageTransfer {
  readonly kind: "message";
  readonly place: SourceLocation;
  readonly signature: Signature;
  readonly from: Name;
  readonly to: readonly Name[];
}

export interface ChoiceAt {
  readonly kind: "choice";
  readonly place: SourceLocation;
  /** The role that chooses the branch. */
  readonly at: Name;
  readonly branches: readonly Block[];
}

export interface RecBlock {
  readonly kind: "rec";
  readonly place: SourceLocation;
  readonly variable: Name;
  readonly body: Block;
}

interface Continue {
  readonly kind: "continue";
  readonly place: SourceLocation;
  readonly variable: Name;
}

interface Par {
  readonly kind: "par";
  readonly place: SourceLocation;
  readonly blocks: readonly Block[];
}

/** A call of another protocol, such as `do P<T>(A as X, B as Y);`. */
export interface Do {
  readonly kind: "do";
  readonly place: SourceLocation;
  readonly protocol: Name;
  /** The arguments in angle brackets, for the callee's `parameters`. */
  readonly types: readonly Signature[];
  readonly roles: readonly RoleArgument[];
}

export interface RoleArgument {
  readonly role: Name;
  /** The callee's role that this argument plays, if the call names it with `as`. */
  readonly as?: Name;
}

export type Interaction = MessageTransfer | ChoiceAt | RecBlock | Continue | Par | Do;

export interface Block {
  readonly place: SourceLocation;
  readonly interactions: readonly Interaction[];
}

/**
 * A parameter of a generic protocol, which stands for a payload type (`type`) or a whole message
 * signature (`sig`).
 */
export interface Parameter {
  readonly kind: "type" | "sig";
  readonly name: Name;
}

export interface GlobalProtocol {
  readonly place: SourceLocation;
  readonly name: Name;
  /** True for an `aux` protocol, which exists only to be called by others. */
  readonly aux: boolean;
  readonly parameters: readonly Parameter[];
  readonly roles: readonly Name[];
  readonly body: Block;
  /** The position of the protocol's closing brace. */
  readonly end: SourceLocation;
}

/**
 * The declaration of a foreign type, such as `type <java> "java.lang.Integer" from "rt.jar" as
 * Int;`.
 */
export interface ExternalType {
  readonly kind: "type" | "sig";
  /** The name after `as`, by which the file's protocols refer to the type. */
  readonly alias: Name;
  /** The type's name in its host language. */
  readonly external: string;
}

export interface ScribbleModule {
  readonly name?: string;
  readonly externals: readonly ExternalType[];
  readonly protocols: readonly GlobalProtocol[];
}

/** An error about the Scribble source at `place`. */
export function refuseAt(place: SourceLocation, what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo, where: { source: place } });
}
