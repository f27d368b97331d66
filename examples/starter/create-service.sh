#!/bin/sh
# Runs this copy of the application as one node, under systemd. Run it once on each host, as root.
set -eu

fail() {
  echo "$1" >&2
  exit 2
}

[ $# -eq 3 ] && [ ! -t 0 ] || fail "Usage: sh create-service.sh CLUSTER ID MEMBERS < SECRET_FILE"
name=$1 id=$2 members=$3
case $name in "" | *[!a-z0-9-]*) fail "CLUSTER must consist of a-z, 0-9 and -." ;; esac
case ,$members in *,"$id"=*) ;; *) fail "MEMBERS must list this node, as in $id=HOST:7001." ;; esac
secret=$(cat)
case $secret in octopii_secret_*) ;; *) fail 'Pass the file of "octopii certs secret" as stdin.' ;; esac
# A second run could replace the secret or the ID of a node that has data.
for path in "/etc/$name" "/opt/$name" "/etc/systemd/system/$name.service"; do
  [ ! -e "$path" ] || fail "$path exists, so nothing was changed. To reconfigure a node, edit /etc/$name/env."
done

id "$name" >/dev/null 2>&1 || useradd --system "$name"
mkdir -m 755 "/etc/$name"
(umask 077 && printf '%s\n' "$secret" >"/etc/$name/secret")
chown "$name" "/etc/$name/secret"
ln -s "$(cd "$(dirname "$0")" && pwd -P)" "/opt/$name"

cat >"/etc/$name/env" <<END
OCTOPII_ID=$id
OCTOPII_CLUSTER=$name
OCTOPII_MEMBERS=$members
OCTOPII_DIRECTORY=/var/lib/$name
OCTOPII_SECRET_FILE=/etc/$name/secret
NODE_ENV=production
HTTP_HOST=0.0.0.0
PORT=3000
END

cat >"/etc/systemd/system/$name.service" <<END
[Unit]
Description=Node $id of $name
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
User=$name
WorkingDirectory=/opt/$name
EnvironmentFile=/etc/$name/env
EnvironmentFile=/opt/$name/release.env
ExecStart=/usr/bin/env node src/server.ts
StateDirectory=$name
StateDirectoryMode=0700
Restart=on-failure
RestartSec=2

[Install]
WantedBy=multi-user.target
END

systemctl enable --now "$name"
