import { isCanton38OrLater } from '../schema.ts';

export const SCRIPT_FILE = 'import.canton';
export const PLAN_FILE = 'import.json';

/** Runs in the script's folder. `REMOTE.conf` stands for the console's config. */
export const RUN_SCRIPT = `canton run ${SCRIPT_FILE} -c REMOTE.conf -C canton.features.enable-repair-commands=yes`;

/** What the script reads from `PLAN_FILE`, so that no name is ever part of its code. Paths are from its folder. */
export interface ScriptPlan {
  readonly participant: string;
  /** The command that checks the commitments, without its last word: the time. */
  readonly check: string;
  readonly dars: readonly { readonly file: string; readonly mainPackage: string; readonly vetOn: readonly string[] }[];
  /** The synchronizers with a party. */
  readonly synchronizers: readonly {
    readonly synchronizer: string;
    readonly contracts: string | null;
    /** The annotation of a party that has the contracts of this export and synchronizer. */
    readonly mark: string;
  }[];
  readonly parties: readonly ScriptParty[];
  /** The export's other parties. Another script may host them before this one runs. */
  readonly others: readonly Pick<ScriptParty, 'party' | 'synchronizer' | 'isOwn'>[];
}

export interface ScriptParty {
  readonly party: string;
  readonly synchronizer: string;
  /** Whether it has the participant's namespace. */
  readonly isOwn: boolean;
  /** Of its new hosting. Null if it is hosted already. */
  readonly serial: number | null;
  readonly permission: string | null;
  /** The transaction with its owners' signatures, in base64. */
  readonly signed: string | null;
}

/**
 * The console script for a participant with this schema, which is that of Canton 3.7 or later. It imports before it
 * hosts, so no interruption leaves a party without its contracts. It keeps its progress in the participant: Canton soon
 * forgets that a contract was archived, and a repeated import would then revive it.
 */
export function formatScript(schema: string): string {
  const limits = isCanton38OrLater(schema) ? 'TopologyLimitsView' : 'SynchronizerLimits';
  return SCRIPT.replace('LIMITS', `com.digitalasset.canton.protocol.${limits}.default`);
}

const SCRIPT = `// Uploads the DARs in ${PLAN_FILE}, imports the contracts of its parties, and then hosts these parties.
// Run it in this folder: ${RUN_SCRIPT}
// After an interruption, run it again. It imports nothing for a party that has its contracts.
import com.google.protobuf.ByteString
import java.nio.file.{Files, Paths}
import scala.util.Try

def say(text: String): Unit = System.out.println(text)

val plan = ujson.read(Files.readString(Paths.get("${PLAN_FILE}")))
val targetId = plan("participant").str
val target = participants.all
  .find(each => Try(each.id.toProtoPrimitive).toOption.contains(targetId))
  .getOrElse(sys.error(s"This console does not reach the participant $targetId. Check its address and token."))
console.set_command_timeout(NonNegativeDuration.ofHours(24))

case class Move(party: PartyId, synchronizer: SynchronizerId, entry: ujson.Value) {
  val isOwn = entry("isOwn").bool
  def serial = entry("serial").numOpt.map(_.toInt)
}
case class Group(synchronizer: SynchronizerId, contracts: Option[String], mark: String, moves: Seq[Move])

def readMoves(name: String) = plan(name).arr.toSeq.map { entry =>
  Move(PartyId.tryFromProtoPrimitive(entry("party").str), SynchronizerId.tryFromString(entry("synchronizer").str), entry)
}
val moves = readMoves("parties")
val groups = plan("synchronizers").arr.toSeq.map { entry =>
  val id = SynchronizerId.tryFromString(entry("synchronizer").str)
  Group(id, entry("contracts").strOpt, entry("mark").str, moves.filter(_.synchronizer == id))
}

def findHosting(move: Move) =
  target.topology.party_to_participant_mappings
    .list(move.synchronizer, filterParty = move.party.filterString)
    .find(_.item.partyId == move.party)

def isHosted(move: Move): Boolean = findHosting(move).exists(_.item.participantIds.contains(target.id))

// Splice hosts the parties of the participant's namespace without these contracts, so they need a mark.
// A party that another identity provider has taken since does not count as local, and hides its mark.
def hasContracts(group: Group, move: Move): Boolean =
  !move.isOwn || target.ledger_api.parties
    .list(filterParty = move.party.toProtoPrimitive)
    .exists(each => each.party == move.party && (!each.isLocal || each.annotations.contains(group.mark)))

def mark(group: Group, move: Move): Unit =
  if (move.isOwn)
    target.ledger_api.parties.update(move.party, each => each.copy(annotations = each.annotations + (group.mark -> "yes")))

// Shows that the participant has caught up. Canton also refuses an import directly after a topology change.
def ping(): Unit =
  for (group <- groups) {
    require(target.synchronizers.is_connected(group.synchronizer), s"Connect the participant to \${group.synchronizer}.")
    target.health.ping(target.id, NonNegativeDuration.ofMinutes(10), Some(group.synchronizer))
  }

def uploadDars(): Unit = {
  // Canton takes seconds for each DAR, also for one that it has, and a Splice validator has dozens.
  val present = target.dars.list().map(_.mainPackageId).toSet
  val needed = plan("dars").arr.toSeq.filter(dar => dar("vetOn").arr.nonEmpty || !present(dar("mainPackage").str))
  for ((dar, index) <- needed.zipWithIndex) {
    say(s"Uploading DAR \${index + 1} of \${needed.size}")
    val vetOn = dar("vetOn").arr.toSeq.map(id => SynchronizerId.tryFromString(id.str))
    if (vetOn.isEmpty) target.dars.upload(dar("file").str, vetAllPackages = false, synchronizeVetting = false)
    for (id <- vetOn) target.dars.upload(dar("file").str, synchronizerId = Some(id), synchronizeVetting = false)
    target.topology.synchronisation.await_idle(NonNegativeDuration.ofHours(1))
  }
}

// Returns the parties that are not hosted yet.
def importContracts(group: Group): Seq[Move] = {
  val (hosted, waiting) = group.moves.partition(isHosted)
  val changed = waiting.filter(move => !findHosting(move).exists(found => move.serial.contains(found.context.serial.value + 1)))
  require(
    changed.isEmpty,
    s"The hosting of \${changed.map(_.party.toProtoPrimitive).mkString(", ")} has changed. Run ledgerhold canton prepare-import again.",
  )

  val (complete, incomplete) = hosted.partition(hasContracts(group, _))
  val aliases = target.synchronizers.list_connected().map(_.synchronizerAlias)
  val file = group.contracts.filter(_ => waiting.nonEmpty || incomplete.nonEmpty)
  if (file.nonEmpty) {
    val others = readMoves("others").filter(move => move.synchronizer == group.synchronizer && isHosted(move) && hasContracts(group, move))
    ping()
    say(s"Importing the contracts of \${waiting.size + incomplete.size} parties on \${group.synchronizer}")
    target.synchronizers.disconnect_all()
    // The participant has seen what has become of a contract with such a stakeholder.
    target.repair.import_acs(group.synchronizer, file.get, excludedStakeholders = (complete ++ others).map(_.party).toSet)
  }
  incomplete.foreach(mark(group, _))
  if (file.nonEmpty) aliases.foreach(target.synchronizers.reconnect(_))
  waiting
}

def hostOwn(group: Group, move: Move): Unit = {
  val permission = move.entry("permission").str match {
    case "submission" => ParticipantPermission.Submission
    case "confirmation" => ParticipantPermission.Confirmation
    case _ => ParticipantPermission.Observation
  }
  target.topology.party_to_participant_mappings.propose(
    move.party,
    Seq(target.id -> permission),
    partySigningKeys = findHosting(move).flatMap(_.item.partySigningKeysWithThreshold),
    serial = move.serial.map(PositiveInt.tryCreate),
    mustFullyAuthorize = true,
    store = group.synchronizer,
  )
  utils.retry_until_true(Try(mark(group, move)).isSuccess)
}

def hostSigned(group: Group, batch: Seq[Move]): Unit = {
  val context = TopologyTransactionDeserializationContext(LIMITS)
  val signed = batch.map { move =>
    val bytes = ByteString.copyFrom(java.util.Base64.getDecoder.decode(move.entry("signed").str))
    SignedTopologyTransaction.fromTrustedByteString(context)(bytes).fold(error => sys.error(error.toString), identity)
  }
  val transactions = target.topology.transactions
  transactions.load(transactions.sign(signed, group.synchronizer), group.synchronizer)
}

def host(group: Group, waiting: Seq[Move]): Unit = {
  val (own, signed) = waiting.partition(_.isOwn)
  // Canton reports each failure itself, and the parties that are left are named at the end.
  own.foreach(move => Try(hostOwn(group, move)))
  var done = 0
  // Canton queues at most 100 topology transactions by default, and refuses a whole batch for one of them.
  for (batch <- signed.grouped(50)) {
    if (Try(hostSigned(group, batch)).isFailure) batch.foreach(move => Try(hostSigned(group, Seq(move))))
    done += batch.size
    say(s"Submitted the hosting of $done of \${signed.size} signed parties on \${group.synchronizer}")
  }
}

target.synchronizers.reconnect_all()
ping()
uploadDars()
for (group <- groups) host(group, importContracts(group))
ping()

val missing = moves.filterNot(isHosted).map(_.party.toProtoPrimitive)
require(missing.isEmpty, s"Canton has not hosted \${missing.mkString(", ")}. Its errors are above. Then run this again.")
say(s"Done: \${moves.map(_.party).distinct.size} parties are hosted, with their contracts.")
val now = Instant.now.truncatedTo(java.time.temporal.ChronoUnit.SECONDS)
say(s"Submit no command until this shows that the counterparties agree: \${plan("check").str} $now")
`;
