// Crashes in the way that its argument names.
package main

import (
	"log"
	"os"
	"time"
)

type Log struct{ entries []int }

func (l *Log) Get(index int) int { return l.entries[index] }

func (l *Log) Commit(index int) { log.Panicf("commit %d is out of range", index) }

func main() {
	switch os.Args[1] {
	case "index":
		(&Log{}).Get(os.Getpid())
	case "nil":
		(*Log)(nil).Get(0)
	case "panic":
		(&Log{}).Commit(os.Getpid())
	case "wait":
		time.Sleep(time.Hour)
	case "map":
		terms := map[int]int{}
		write := func() {
			for {
				terms[0]++
			}
		}
		go write()
		write()
	}
}
