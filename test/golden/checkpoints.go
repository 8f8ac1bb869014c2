// Verifies checkpoints.json, or the file that is named, with Go's own packages. With Debian's golang-golang-x-mod-dev:
//
//	GO111MODULE=off GOPATH=/usr/share/gocode go run checkpoints.go
package main

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

type checkpoint struct{ Note, VerifierKey string }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// Checks the signature. tlog.ParseTree would accept only the first line of Go's own checksum database.
func open(signed checkpoint) tlog.Tree {
	verifier := must(note.NewVerifier(signed.VerifierKey))
	lines := strings.Split(must(note.Open([]byte(signed.Note), note.VerifierList(verifier))).Text, "\n")
	return tlog.Tree{N: must(strconv.ParseInt(lines[1], 10, 64)), Hash: must(tlog.ParseHash(lines[2]))}
}

func hashes(texts ...string) []tlog.Hash {
	all := make([]tlog.Hash, len(texts))
	for i, text := range texts {
		copy(all[i][:], must(hex.DecodeString(text)))
	}
	return all
}

func main() {
	var file struct {
		Entries, Consistency []string
		Older, Newer         checkpoint
		Inclusions           []struct {
			Seq  int64
			Id   string
			Path []string
		}
	}
	check(json.Unmarshal(must(os.ReadFile(append(os.Args[1:], "checkpoints.json")[0])), &file))
	older, newer := open(file.Older), open(file.Newer)
	check(tlog.CheckTree(hashes(file.Consistency...), newer.N, newer.Hash, older.N, older.Hash))
	for _, proof := range file.Inclusions {
		id := hashes(proof.Id)[0]
		if file.Entries != nil && tlog.RecordHash([]byte(file.Entries[proof.Seq])) != id {
			log.Fatalf("entry %d has another id", proof.Seq)
		}
		check(tlog.CheckRecord(hashes(proof.Path...), newer.N, newer.Hash, proof.Seq, id))
	}
	fmt.Printf("verified: sizes %d and %d, and %d inclusion proofs\n", older.N, newer.N, len(file.Inclusions))
}
