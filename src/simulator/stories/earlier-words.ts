/**
 * How the output of earlier releases differs from today's. If you reword a line that stories print,
 * add its old words to `REWORDED`. `recorded-output.ts` matches old recordings with these tables.
 */

/** The old names of layers, and today's. */
export const RENAMED_LAYERS = new Map([
  ['Pursuit', 'Recovery'],
  ['Forgetting', 'Compaction'],
  ['Levels', 'PeerProgress'],
]);
/** The layers that an earlier story does not list. If you add one to a stack, name it here. */
export const ADDED_LAYERS = [
  'LeaderTracking',
  'WriteOrder',
  'MemoryShares',
  'ReadRounds',
  'QuorumReads',
];

/** Matches the line that precedes a buffered message. An earlier story does not have it. */
export const BUFFERED_LINE = /^\S+ \w+ +· +buffered .*\n(?: .*\n)*/;

/** Matches a store's name for its last command. An earlier story calls that "the value" too. */
export const LAST_COMMAND = /(?<=" is )the last command$/m;

/**
 * Matches a violation of invariant 9 or 14. Up to version 1.12 they were one invariant, of which a
 * story printed only the first violation.
 */
export const SPLIT_VIOLATION = /^✗ violates (?:9|14)\. /;

/** Old words and today's, replaced in this order. In today's, `…` stands for any text. */
export const REWORDED: readonly (readonly [old: string | RegExp, current: string])[] = [
  // Version 1.3 and earlier.
  ['the link is cut', 'the connection is cut'],
  ['in good order', 'shut down gracefully'],
  ['we have got there already', 'I have reached that instance already'],
  ['what do you have open?', 'which instance is open?'],
  ['not believed: too far an instance', 'implausible: too far ahead'],
  ['not believed: too high a number', 'implausible: number too high'],
  ['not believed', 'implausible'],
  ['the wait for our slot', 'the wait for our slice'],
  ['4. One id, one value:', '4. An id is used once:'],
  ['5. Promises only grow:', '5. A promise is kept:'],
  ['12. Bound:', '12. A majority decides, and an accepted value is adopted:'],

  // Version 1.4 and earlier: the kinds of messages and events.
  [/([←→✗]\w+ +)beat\b/g, '$1heartbeat'],
  [/([←→✗]\w+ +)next part\b/g, '$1download'],
  [/([←→✗]\w+ +)next\b/g, '$1successor'],
  [/([←→✗]\w+ +)level\b/g, '$1progress'],
  [/([←→✗]\w+ +)how far\b/g, '$1votes?'],
  [/([←→✗]\w+ +)so far\b/g, '$1votes'],
  [/([←→✗]\w+ +)after\b/g, '$1pre-accepted'],
  [/(· +)heard\b/g, '$1pre-accepted'],
  [/(· +)seen\b/g, '$1pre-accept'],
  [/(· +)told\b/g, '$1commit'],
  [/(· +)done\b/g, '$1execute'],
  [/(· +)quiet\b/g, '$1idle'],
  // Received messages that had no text in any row. The five messages of Paxos still have none.
  [
    /^\S+ \w+ +←\w+ +(?!prepare|promise|accept|nack|read)[a-z?-]+(?: +[\d#][\w.]+)*$(?!\n )/gm,
    '$& …',
  ],

  // Version 1.4 and earlier: part I.
  [/(^\w+ #\d+ )null\b/gm, '$1no value yet'],
  ['(nobody listens)', '(the server is down)'],
  ['nobody listens', 'the receiver is down'],
  [/(#\d+ +)kept: /g, '$1'],
  ['no answer: ', 'ignored: '],
  [/not now: (?=I have no vote here|\w+ holds the lease)/g, 'I cannot propose: '],
  ['not now: ', ''],
  ['it is behind: ', 'you are behind: '],
  ['silence: finish what the others began', 'the proposer is silent: I take over'],
  ['there is no master yet', 'I know of no master'],
  [
    /Stability: in instance (\d+) (.*) was chosen/g,
    'Stability: the server reports …, but $2 was chosen in instance $1',
  ],
  [
    /has the digest (\w+), but the chosen links give (\w+)/g,
    'differs from the chosen links (digest $1, not $2)',
  ],
  ['we differ, as was said', 'our states still differ'],
  ['waits no more: ', 'is dropped: '],
  ['nobody has asked for it for long', 'its client has stopped retrying'],
  ['your value was chosen here', 'your value was chosen in this instance'],
  ['the value is none', 'there is no value yet'],
  ['the value may still be none', 'there is no value yet (may be stale)'],
  [/the value may still be (.*)/g, 'the value is $1 (may be stale)'],
  [
    'it is missing, and with it all that was promised',
    'the state file is missing: all votes are lost',
  ],
  ['I have lost my votes: I listen, and ask', 'I have lost my state: I may not vote yet'],
  ['others that I need', 'answers that I need'],
  ['I shall vote', 'I will vote'],
  ['this instance is open here', 'this is my open instance'],
  ['this run has not asked that', 'it answers an old request'],
  ['the lease is mine: no need to ask first', 'I hold the lease: I skip phase 1'],
  ['nobody is master: stand for it', 'there is no master: I ask for the lease'],
  ['stand for master', 'I ask for it'],
  ['it stands for master', '… is to be the next master'],
  ['put my lease to the vote', 'I ask to renew my lease'],
  ['hand my lease back', 'I release my lease'],
  ['lease handed back', 'a lease release'],
  ['the lease is handed back', 'the master has released its lease'],
  [/I was master, and may not be now.*/g, 'my lease may be over: I ask again'],
  ['wait it out', 'I wait until it ends'],
  ['we are not master', 'I am not master'],
  ['promise to no other server for', 'please promise only to me for'],
  [/(grant +#\d+ +)granted/g, '$1yes: I promise only to you for that long'],
  [
    /the disk says promised (\S+), and it said (\S+) before/g,
    'the server had saved the promise $2, but now remembers $1',
  ],
  ['no: not in this instance', 'no: I have promised here, or have no vote'],

  // Version 1.4 and earlier: part II.
  [/"?it is something else by now"?/g, 'a failure: the value differs'],
  [/"?what it holds is no whole number"?/g, 'a failure: not an integer'],
  [/(\d answers: .*) "[^"\n]*…$/gm, '$1 …'],
  [/"?(?:it is so|what it h)[a-z ]*…"?/g, '…'],
  ['it is not there', 'not found'],
  ['it may still be not there', 'not found (may be stale)'],
  [/(answer +(?:#\d+ +)?)it is (?=")/g, '$1found '],
  [/it may still be (.*)/g, 'found $1 (may be stale)'],
  ['I must not jump', 'a store cannot skip links'],
  ['I do not count this, or no longer', 'I do not have this proposal'],
  ['go on at character', 'send your snapshot from character'],
  ['and forget old links', 'and compact my log'],
  ['my state is back', 'I have loaded my snapshot from disk'],
  ['I have missed too much: I read it', 'I am too far behind: I download it'],
  ['it is whole: I am here now', 'download complete: I install it'],
  ['where have you accepted nothing yet?', 'quorum read: how far have you voted?'],
  ['it reads by a quorum', 'it asks how far I have voted, for a read'],
  ['here I have accepted nothing yet', 'I have accepted nothing from this instance on'],
  ['we must come this far before we answer', 'I must reach this instance to answer the read'],
  ['nobody waits for that any more', 'no read waits for this answer'],
  ['is preferred: the lease goes back', 'is the preferred master: I hand over'],
  ['which instance do you have open?', 'which instance is open?'],
  [', level or not', ' (forced)'],
  ['the lease is handed over first', 'the master must release its lease first'],
  ['who the members are', 'the list of members'],
  [/the members are changed here.*/g, 'done: a quorum has saved the change'],
  [/from here on ([\w ]+) \(([\w ]+)\)/g, 'voters: $1; non-voters: $2'],
  ['from here on', 'voters:'],
  [/(a quorum of [\w ]+?)(?: \([\w ]+\))? knows it/g, '$1 has saved the change'],
  [/(members +#\d+ +)\w[\w ()]* can do without me: I end/g, '$1I am no longer needed: I shut down'],

  // Version 1.4 and earlier: part III.
  ['from disk: I know what I have promised and done', 'from disk: my instances and my state'],
  ['do you know of more before this: ', 'please pre-accept '],
  ['it comes after nothing', 'no dependencies'],
  ['comes after #', 'depends on #'],
  ['these do: none', 'the read need not wait'],
  ['these do: ', 'the read must wait for '],
  ['which instances change ', 'which instances write '],
  ['I carry out ', 'I execute '],
  [/: as before$/gm, ': a duplicate, skipped'],
  ['a moment: here the state is', 'a barrier: my state has the digest'],
  ['a moment', 'a barrier'],
  [/nothing(?= (?:after #|is (?:CHOSEN|chosen$|on my disk)|may be chosen|under ))/gm, 'a no-op'],
  [/(please accept |bound to |I accepted )nothing$/gm, '$1a no-op'],
  ['I know how far it is', 'I note its progress'],
  [/(?:\w+: )?it downloads a snapshot/g, 'it asks for the next part of my snapshot'],
  [/late: (?=I have \d+ of)/g, ''],
  ['I am past that', 'I have executed that instance already'],
  ['its instance has ended without it', 'its instance is closed, and its result is unknown'],
  ['compacted long ago', 'this instance is compacted'],

  // Version 1.5.
  [/^★(?= .* is CHOSEN in slot )/gm, '✓'],
  [/( learn +#\d+ +)(?=I know that )/g, '$1★ '],
  ['is the preferred master:', 'is preferred (--prefer):'],

  // Version 1.8 and earlier.
  [/( update .*\s+)is\s+lost:/g, '$1may be lost:'],
  [/(?<=server\s+stops)\s+before\s+it\s+is\s+chosen/g, ''],
  [/(\w+)\s+may\s+be\s+overloaded\s+or/g, 'the load may be too high, or $1'],

  // Version 1.12 and earlier.
  [/the server goes back from instance (\d+) to \1$/gm, 'the server enters instance $1 again…'],

  // Version 1.13 and earlier.
  [/\bis(\s+)dropped\b/g, 'is$1dequeued'],
  [/its\s+client\s+has\s+stopped\s+retrying/g, 'I have seen no recent retry'],
  [/(?<=:\s+)\w+\s+is\s+master\s+now\b/g, 'I am not master'],
  ['there is no master', 'I know of no master'],
  [/the lease of (\w+) is over/g, 'I saw no renewal by $1'],
  ['I ask for it', 'I ask for the lease'],
  ['nobody holds the lease now', 'the lease was released'],
  [/there\s+has\s+been\s+no\s+master/g, 'I have known of no master'],
  ['this cluster has no master:', 'this server elects no master:'],
  ['the members of this cluster never change:', 'this server has fixed members:'],
  ['late: I do not have this proposal', 'late: this instance is closed'],

  // Version 1.14 and earlier.
  [/the\s+master\s+is\s+([A-Z]\d*)\b/g, '$1 is master as far as I know'],
  ['the lease was released', 'I know of no lease holder'],
  [/we\s+cannot\s+rejoin/g, 'I cannot rejoin unless …'],
  ['so none of them can rejoin', 'so this one may be unable to rejoin'],
  ['another change came before mine', 'another change is chosen: I drop mine'],
  ['the members have just changed', 'I have just learned of a change of members'],
  ['the members have changed since', 'the members may have changed since'],
  [/(?<= read) +no key: probably a probe before a write/g, ''],
  ['the read need not wait', 'no write that the read must see'],
  ['the read must wait for', 'the read must see'],
  [/(?<=I execute a batch of \d+): (?=[^"\s])/g, '…: '],

  // Version 1.14 and earlier: the reasons for violations, which had link ids, JSON and digests.
  [/ \([A-Z]\d*-[0-9a-f]{8}-\d+\)/g, ''],
  ['no chosen link has its id', 'its link is not in the chain'],
  [/the id of (.*) was chosen before$/gm, 'the link with $1 is chosen a second time'],
  [/^(✗ violates .*?:) .*(?:\[\{|\[null|digest|first executed as|reaches it with).*/gm, '$1 …'],
  [/^(✗ violates 9\. .*?:) request \S+ took effect twice/gm, '$1 … took effect twice'],
  [/(?<=the state was )(?:the|no) holder .*/g, '…'],

  // Version 1.15 and earlier: the reasons for violations.
  [/(?<=a batch of \d+: )(?<=^✗ .*)(?:"(?:[^"\\\n]|\\.)*"|a read)/gm, '$&…'],
  ['but now remembers nothing', 'but now remembers no promise'],
  [/ applies it again in instance \d+$/gm, '$&: …'],
  [/(?<=is kept: )server \w+ votes in instance \d+, where/g, '…: $&'],
  [/(?<=this server)'s state before instance \d+ differs .*/g, '…state…'],

  // Version 2.0 and earlier.
  [/in\s+a\s+cluster\s+with\s+masters:/g, 'by a server with --lease-reads:'],
];

/**
 * The lines of EPaxos, and the words that they had up to version 1.14. Part I still prints those,
 * so they cannot be in `REWORDED`. The patterns match a line as `normalize` returns it.
 */
export const EPAXOS_UP_TO_1_14: readonly (readonly [current: RegExp, old: string])[] = [
  [/ it (?:cannot execute until|has the lowest number in|is the first of) .*/, ''],
  [/ on the FAST PATH: .*/, ''],
  [/(?<= pre-accept #\d+ )(?:unchanged: |I add #).*/, '…depend…'],
  [/ propose (\S+ #\d+ .*SLOW PATH)/, ' lead $1'],
  [/, \d+ unchanged: I take the SLOW PATH .*/, ': I LEAD'],
  [/ have answered: no quorum yet$|, \d+ unchanged: the fast path needs \d+$/, ' have answered'],
  [
    /(?<= pre-accepted #\d+ )(?:late: I have taken|late: my promise|ignored: I have not) .*/,
    '… have answered',
  ],
  [/I have seen no commit: I start a RECOVERY 1 of 1: .*/, '1 of 1: …'],
  [
    /I have seen no commit: I start a RECOVERY (\d+ of \d+): .*/,
    '$1: my own, on disk before I ask',
  ],
  [/: (?:I|it) .*(?:: I propose (?:the command|a no-op)| I must adopt the value .*)$/, ': I LEAD…'],
  [/(?<=\d+ of \d+: it )has accepted a value.*/, 'has accepted …'],
  [
    /(?<=\d+ of \d+: it )(?:has answered no pre-accept|pre-accepted this).*/,
    'has accepted nothing here yet',
  ],
  [
    /(?<=#\d+ I )(?:have answered no pre-accept|pre-accepted it).*/,
    'have accepted nothing here yet',
  ],
  [/late: I have proposed already$/, 'late: I lead already'],
  [/(?<= promise \S+ #\d+ )late: that round is over$/, '…'],
  [/(?<=#\d+) (?:already chosen|compacted): I answer with .*/, '…'],
  [/save on disk: my instances.*/, 'save #… on disk: …'],
];

/** Matches the unrelated instance that the lines of an EPaxos read named up to version 1.14. */
export const INSTANCE_OF_READ =
  /(?<=^\S+ \w+ \S+ (?:writers\??|answer(?= #\d+ (?:not )?found))) #\d+/;
