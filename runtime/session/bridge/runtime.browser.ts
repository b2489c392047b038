/** Replaces `runtime.ts` in browser bundles (see package.json). */
import type * as runtime from "./exports.ts";
import type { values } from "./values.ts";

export let COMPARE_WITHIN: typeof runtime.COMPARE_WITHIN;
export let Confirmation: typeof runtime.Confirmation;
export let HEADER: typeof runtime.HEADER;
export let Notifier: typeof runtime.Notifier;
export let ProtocolError: typeof runtime.ProtocolError;
export let REQUEST: typeof runtime.REQUEST;
export let StreamContinued: typeof runtime.StreamContinued;
export let UNSETTLED: typeof runtime.UNSETTLED;
export let VOTE: typeof runtime.VOTE;
export let abortCauseOf: typeof runtime.abortCauseOf;
export let abortRecord: typeof runtime.abortRecord;
export let abortWatch: typeof runtime.abortWatch;
export let abortedError: typeof runtime.abortedError;
export let abortedStep: typeof runtime.abortedStep;
export let actionContext: typeof runtime.actionContext;
export let addressedStep: typeof runtime.addressedStep;
export let allNodes: typeof runtime.allNodes;
export let amountsOf: typeof runtime.amountsOf;
export let announce: typeof runtime.announce;
export let answerOf: typeof runtime.answerOf;
export let bodiesIn: typeof runtime.bodiesIn;
export let callAuthor: typeof runtime.callAuthor;
export let calledScripts: typeof runtime.calledScripts;
export let changedBody: typeof runtime.changedBody;
export let childSession: typeof runtime.childSession;
export let complete: typeof runtime.complete;
export let completedStep: typeof runtime.completedStep;
export let confirmedStep: typeof runtime.confirmedStep;
export let continuedStep: typeof runtime.continuedStep;
export let decode: typeof runtime.decode;
export let detached: typeof runtime.detached;
export let drive: typeof runtime.drive;
export let encode: typeof runtime.encode;
export let enterSegment: typeof runtime.enterSegment;
export let entriesOf: typeof runtime.entriesOf;
export let idOf: typeof runtime.idOf;
export let instructionOf: typeof runtime.instructionOf;
export let isDue: typeof runtime.isDue;
export let isEnding: typeof runtime.isEnding;
export let isEntry: typeof runtime.isEntry;
export let isEventWrite: typeof runtime.isEventWrite;
export let isPromise: typeof runtime.isPromise;
export let labelOf: typeof runtime.labelOf;
export let majorityOf: typeof runtime.majorityOf;
export let mayReadComputed: typeof runtime.mayReadComputed;
export let membersOf: typeof runtime.membersOf;
export let nestedSecret: typeof runtime.nestedSecret;
export let nowOf: typeof runtime.nowOf;
export let placeOf: typeof runtime.placeOf;
export let present: typeof runtime.present;
export let quorumWatch: typeof runtime.quorumWatch;
export let recentSessions: typeof runtime.recentSessions;
export let recordStep: typeof runtime.recordStep;
export let restore: typeof runtime.restore;
export let resumedInputs: typeof runtime.resumedInputs;
export let sessionDuration: typeof runtime.sessionDuration;
export let sessionOn: typeof runtime.sessionOn;
export let settled: typeof runtime.settled;
export let sideBySide: typeof runtime.sideBySide;
export let snapshotOf: typeof runtime.snapshotOf;
export let startAgain: typeof runtime.startAgain;
export let stored: typeof runtime.stored;
export let storedInputs: typeof runtime.storedInputs;
export let tallyStep: typeof runtime.tallyStep;
export let tellError: typeof runtime.tellError;
export let turnIn: typeof runtime.turnIn;
export let voteStep: typeof runtime.voteStep;
export let waitFor: typeof runtime.waitFor;
export let withCallees: typeof runtime.withCallees;
export let writeNote: typeof runtime.writeNote;
export let writeRecordAlone: typeof runtime.writeRecordAlone;

export function provide([below, stages]: typeof values): void {
  provideBelow(below);
  provideStages(stages);
}

function provideBelow(given: (typeof values)[0]): void {
  [
    Notifier,
    ProtocolError,
    StreamContinued,
    VOTE,
    abortWatch,
    abortedError,
    abortedStep,
    addressedStep,
    allNodes,
    amountsOf,
    answerOf,
    bodiesIn,
    callAuthor,
    calledScripts,
    changedBody,
    childSession,
    completedStep,
    confirmedStep,
    continuedStep,
    decode,
    detached,
    drive,
    encode,
    enterSegment,
    entriesOf,
    idOf,
    instructionOf,
    isDue,
    isEnding,
    isEntry,
    isEventWrite,
    isPromise,
    labelOf,
    majorityOf,
    mayReadComputed,
    membersOf,
    nowOf,
    present,
    recentSessions,
    recordStep,
    restore,
    settled,
    sideBySide,
    snapshotOf,
    startAgain,
    stored,
    turnIn,
    voteStep,
    waitFor,
  ] = given;
}

function provideStages(given: (typeof values)[1]): void {
  [
    COMPARE_WITHIN,
    Confirmation,
    HEADER,
    REQUEST,
    UNSETTLED,
    abortCauseOf,
    abortRecord,
    actionContext,
    announce,
    complete,
    nestedSecret,
    placeOf,
    quorumWatch,
    resumedInputs,
    sessionDuration,
    sessionOn,
    storedInputs,
    tallyStep,
    tellError,
    withCallees,
    writeNote,
    writeRecordAlone,
  ] = given;
}
