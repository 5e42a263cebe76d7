// Package cache keeps all objects of one kind as the API server has them.
package cache

import (
	"encoding/json"
	"errors"
	"io"
	"log"
	"maps"
	"slices"
	"sync"
	"time"

	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

const betweenAttempts = 500 * time.Millisecond

type Indexer interface {
	List() []any
	GetByKey(key string) (any, bool, error)
}

type SharedIndexInformer interface{ GetIndexer() Indexer }

type ResourceEventHandlerFuncs struct {
	AddFunc    func(object any)
	UpdateFunc func(before, after any)
	DeleteFunc func(object any)
}

type ResourceEventHandler = ResourceEventHandlerFuncs

// DeletedFinalStateUnknown is never sent: a handler gets the last state that was seen.
type DeletedFinalStateUnknown struct{ Obj any }

func MetaNamespaceKeyFunc(object any) (string, error) { return keyOf(object), nil }

func keyOf(object any) string {
	named := object.(meta.Object)
	if named.GetNamespace() == "" {
		return named.GetName()
	}
	return named.GetNamespace() + "/" + named.GetName()
}

// Informer has each object as a *T.
type Informer[T any] struct {
	client        *kubernetes.Client
	path, version string
	guard         sync.RWMutex
	objects       map[string]any
}

// Listed returns once it has all objects at that path.
func Listed[T any](client *kubernetes.Client, path string) *Informer[T] {
	informer := &Informer[T]{client: client, path: path}
	informer.list()
	return informer
}

func (i *Informer[T]) GetIndexer() Indexer { return i }

func (i *Informer[T]) List() []any {
	i.guard.RLock()
	defer i.guard.RUnlock()
	return slices.Collect(maps.Values(i.objects))
}

func (i *Informer[T]) GetByKey(key string) (any, bool, error) {
	i.guard.RLock()
	defer i.guard.RUnlock()
	object, found := i.objects[key]
	return object, found, nil
}

// Follow never returns. Whenever a watch ends it lists again, and calls relisted: anything may have changed meanwhile.
func (i *Informer[T]) Follow(handler ResourceEventHandler, relisted func()) {
	for {
		if err := i.watch(handler); !errors.Is(err, io.EOF) {
			log.Printf("watching %s: %v", i.path, err)
		}
		time.Sleep(betweenAttempts)
		i.list()
		relisted()
	}
}

func (i *Informer[T]) list() {
	for ; ; time.Sleep(betweenAttempts) {
		var listed struct {
			Metadata meta.ListMeta
			Items    []*T
		}
		if err := i.client.Read(i.path, &listed); err != nil {
			log.Print(err)
			continue
		}
		objects := map[string]any{}
		for _, object := range listed.Items {
			objects[keyOf(object)] = object
		}
		i.guard.Lock()
		i.objects, i.version = objects, listed.Metadata.ResourceVersion
		i.guard.Unlock()
		return
	}
}

func (i *Informer[T]) watch(handler ResourceEventHandler) error {
	body, err := i.client.Open(i.path + "?watch=true&resourceVersion=" + i.version)
	if err != nil {
		return err
	}
	defer body.Close()
	for events := json.NewDecoder(body); ; {
		var event struct {
			Type   string
			Object json.RawMessage
		}
		if err := events.Decode(&event); err != nil {
			return err
		}
		if event.Type == "ERROR" {
			return errors.New(string(event.Object))
		}
		object := new(T)
		if err := json.Unmarshal(event.Object, object); err != nil {
			return err
		}
		before := i.store(object, event.Type == "DELETED")
		switch {
		case event.Type == "DELETED":
			handler.DeleteFunc(object)
		case before == nil:
			handler.AddFunc(object)
		default:
			handler.UpdateFunc(before, object)
		}
	}
}

func (i *Informer[T]) store(object *T, deleted bool) (before any) {
	i.guard.Lock()
	defer i.guard.Unlock()
	key := keyOf(object)
	before, i.objects[key] = i.objects[key], object
	if deleted {
		delete(i.objects, key)
	}
	return before
}
