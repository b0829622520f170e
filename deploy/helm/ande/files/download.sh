# Takes triples of FILE URL SHA256, and downloads each file unless it is already there.
set -eu
digest() { sha256sum "$1" | cut -d ' ' -f 1; }
while [ $# -gt 0 ]; do
    if [ ! -f "$1" ] || [ "$(digest "$1")" != "$3" ]; then
        echo "downloading $1"
        mkdir -p "$(dirname "$1")"
        curl --fail --location --globoff --speed-time 60 --output "$1.part" --url "$2"
        found=$(digest "$1.part")
        if [ "$found" != "$3" ]; then
            rm "$1.part"
            echo "$1 has the SHA-256 digest $found instead of $3: check its url and sha256 in network.download" >&2
            exit 1
        fi
        mv "$1.part" "$1"
    fi
    shift 3
done
