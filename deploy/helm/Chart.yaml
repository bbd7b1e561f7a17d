apiVersion: v2
name: ledgerhold
description: Backup and disaster recovery for distributed-ledger nodes
type: application
version: 0.13.0
appVersion: 0.13.0
