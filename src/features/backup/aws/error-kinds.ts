// Written by `npm run generate`. Every other error is `external`.
export const ERROR_NAMES_BY_KIND = {
  violation: `
    AgeDamaged AnswerUnreadable ArchiveDamaged ArtifactDamaged BackupDamaged BackupKeyGone BlockDamaged BodyTooLarge
    CatchUpRefused ChainBroken ChainDamaged ChainFileDamaged ChecksumsWrong CompressionDamaged CopiedKeyMissing
    CopiesDiffer CopiesLost CopyDamaged CopyRefused DemoFailed DrillSnapshotGone DumpDamaged EncodedBody
    EntryDamaged EnvelopeDamaged EvidenceBlocked ExportDamaged ForeignDatabase ForeignParticipant GenesisOutdated
    HistoryDamaged HsmSecretOfOtherNode HsmSecretUnusable IdentitiesUnusable ImportRefused KeyOfOtherAddress
    KeysDamaged LogDamaged MaintenanceBlocked NeedMissing NetworkGenesisRefused NoPrivateKeys NoSuchKey NodeFellIll
    NodeUnsuited NotADocument NotASnapshot NotAToken NotIdentities NotJsonRpc NotLedgerApi NotMultiChain
    NotSvIdentities ObjectTooLarge OlderState OrderViolated OtherBlock OtherGenesis PgBackRestDamaged
    PostgresPackageChanged RebuildFailed RecordUntrusted RecoveryWouldFork RedirectRefused ReplicaUnusable
    RestoreIncomplete RestoreTestFailed RestoredChainDiffers RestoredDiffers RetentionRefused RlpInvalid SealsWrong
    SequencerHangs SequencersForked SetNotSound SnapshotGone StaleSet StateNotReached StatePruned
    StoredLimitExceeded TarDamaged UsersDamaged ValidatorsWrong VaultOutdated WalletDamaged WrongDatabase`,
  usage: `
    AddressUnusable ApiUnknown BadPostgresSource Bzip2Missing ClientKeyUnusable ClientMissing ClientTooNew
    ConfigInvalid ConfigMissing ConfigUnverified CredentialsRefused CyclicOrder DatabaseUnusable DeploymentOutdated
    DumpOrderUnusable DumpTaskRefused EnvironmentIncomplete ExecutionNameTaken FileExists FileTooLarge
    FileUnreadable FolderTaken ForeignVault GroupsGone GroupsIncompatible HaltForgotten HistoryPruned IdentityNeeded
    InvalidIdentity InvalidKey InvalidRecipient KeyFileExposed KeyFileUnusable KeyNotFound KeySecretUnreadable
    KmsKeyUnusable LedgerApiRefused LightningdConfigUnreadable LogMissing LoginRefused MemberApiDenied
    MemberNotRegistered NameRefused NamesMissing NoCopyStack NoIdentities NoIdentitiesInDump NoPostgresPackage
    NoPostgresTools NoSnapshot NoStackConfig NoSuchDatabase NoSuchSet NoTarget NodeAddressInvalid NodeFileUnusable
    NodeNotFound NotACron NotAPublicKey NotASlot NotAnAdministrator NotBuilt NotDeployed NotInLambda NotInSet
    NotOnAws NotSupportedYet NotWritable NothingRetained NothingToDrill OperatorAccountMissing OriginNotAllowed
    OtherForm OutputsMissing OutsideLog OwnerUnreachable PartyHintUnknown PlanUnreadable RdsRefused
    RecoveryInputInvalid ReplicaNotHere ReplicaSource RestartLocksWallet RetainedUnusable RpcHostRefused RpcRefused
    SdkMissing SecondAccountRefused SecretBeingDeleted SecretKeyUnusable SecretMissing SecretUnusable SeenUnreadable
    ServersCrossed SettingsUnreadable SettingsUnusable SharedSource SignaturesUnreadable SnapshotRefused
    SnapshotsEnded SourceUnusable StandbyMissing StepFunctionsRefused SuccessorRefused TarEntryRefused TimeRefused
    TooOldToRollForward ToolOlderThanServer UnknownComponent UnknownNode UnknownProtocol UnsafeAuthRefused
    UsageError WatchRefused WrongChainName WrongIdentity WrongPassword`,
  unknown: `
    BackupExpired BlockNotRebuilt DatabaseUnseen DumpTaskUnknown GenesisUnconfirmed HashRuleUnclear
    HealthAddressInUse KeptSettingMissing NoNewBlock NodeNotStarted NotADump OptionsLeftOut ParticipantUnreadable
    PositionUnread RestoreUntested RowCountDiffers SetNotProven SignerUnknown StateUnreadable TablespaceNotMoved
    TestStopped TestUnfinished TimesNotShown UnknownFormat UnknownStatus UnsupportedDump ValidatorsUnknown
    WindowTooLarge`,
  refused: `
    ActionNotAllowed AddressRefused AncientFolderNotEmpty AnotherChain ApprovalMissing ArchiveTargetMissing
    BootVolume CannotStop ChainNotSealed ChannelsLost ClaimNotReplaced ClockOff ClockSteppedBack ClocksApart
    ClusterRefused ConditionFailed ContractBroken CopyEnded CopyOnOldBranch CopyQuotaTight DatabaseExists
    DatabaseNameTaken DatabaseNotInLog DatadirBusy DatadirNotEmpty DatadirNotMounted DefinitionRefused
    DeploymentUnusable DrillRunning DumpTaskRivalled FallNotAccepted FenceMissing FillUnfinished FolderInUse
    ForeignSubscription FreshIdentity HistoryExists IdentityChanged IdentityUnread InstanceNameTaken KeyTaken
    KeysOfOtherNode MemberActRefused MemberApiRefused MemberRefused NeedUnusable NetworkWouldFork NewerSetThere
    NewerSignerUnknown NoRoomToRestore NoSafeSet NodeLockedOut NodeNotContinued NodeRuns NotImported NotLeftOver
    NotReadyToRestore NotTheOwner NothingToRecover ObjectRefused OldNodeActive OldServerActive OtherChain
    OtherParticipant OtherShipper PartialRestore PartialUndo ParticipantIdTaken PlanOutdated PoolerInBetween
    PredecessorNotEnded PrivateStateMissing ProbeRefused PromotionOvertaken QuotaReached RecoveryConflict
    RecoveryRunning RehearsalOnly RenameBlocked RepairNeeded ReplicaSetBack RestoreConflict RestoreObstructed
    RestoreRunning RestoreUnfinished SecretExists ServerNotVerified ServerVersionMissing SetBlockMissing
    SetBlocksReplaced SetShrunk SignInRefused SourceReplaced StaleFence StandbyActive StandbyFrozen StandbyOutOfStep
    StartNeedsMissing StateTooLarge StepsDoNotFit StoppedTooOften SurvivorAhead SurvivorForked TargetInUse
    TimelinesDiverged TooManyActs VaultBehind VaultReadOnly VaultUnfit VolumeDetached VolumeNotBack VolumeNotWhole
    VolumeShared WriteRefused WrongVolume`,
};
