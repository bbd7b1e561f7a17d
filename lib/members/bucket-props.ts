/** A member's bucket. `ledgerhold member template --for cdk` prints the values. */
export interface MemberBucketProps {
  /** The network's name. */
  network: string;
  /** The member's id. */
  member: string;
  /** The AWS account of the network's operator. */
  operatorAccount: string;
  /**
   * The operator's Region, if the name of its delivery role has it.
   * @default - the name has none
   */
  operatorRegion?: string | undefined;
  /**
   * The path of the operator's delivery role.
   * @default '/'
   */
  operatorRolePath?: string | undefined;
  /**
   * The bucket's name.
   * @default - a name with the network, the member, the account and the Region
   */
  bucket?: string | undefined;
  /**
   * The member's own KMS key: `new`, or the full ARN of an existing one.
   * @default - keys of S3
   */
  key?: string | undefined;
  /**
   * Object Lock for delivered files.
   * @default - no lock
   */
  lock?: MemberLockProps | undefined;
  /**
   * Whether the operator may read delivered files back.
   * @default false
   */
  reads?: boolean | undefined;
  /**
   * Tells the member when deliveries stop.
   * @default - no alarm
   */
  alarm?: MemberAlarmProps | undefined;
}

/** How delivered files are locked. */
export interface MemberLockProps {
  /** With `COMPLIANCE`, not even the account's root user can remove them. */
  mode: 'GOVERNANCE' | 'COMPLIANCE';
  /** For how long. */
  days: number;
}

/** An alarm in the member's account. */
export interface MemberAlarmProps {
  /** An email address, or the ARN of an SNS topic to which CloudWatch may publish. */
  notify: string;
  /**
   * Hours without a delivery, from 7 to 168.
   * @default 36
   */
  hours?: number | undefined;
}
