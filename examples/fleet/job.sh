#!/bin/sh
# A job that runs on the leader alone: it adds a row to a database each second.
#
#   phi lead --cluster shop --etcd http://127.0.0.1:2379 --group cron --node cron-1 --exec './job.sh jobs.db'
#
# A former leader may be frozen, and wake up in the middle of its work. So the database refuses a row if it has one with a higher token.
set -eu

while :; do
    sqlite3 -cmd '.timeout 5000' "$1" "
        create table if not exists runs (token integer not null);
        insert into runs select $PHI_LEADER_TOKEN where not exists (select 1 from runs where token > $PHI_LEADER_TOKEN);"
    sleep 1
done
