// Package v1 selects pods and namespaces from a cache.
package v1

import (
	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/tools/cache"
)

// Lister is for all namespaces unless it has one.
type Lister[T meta.Object] struct {
	indexer   cache.Indexer
	namespace string
}

func NewPodLister(indexer cache.Indexer) Lister[*core.Pod] {
	return Lister[*core.Pod]{indexer: indexer}
}

func NewNamespaceLister(indexer cache.Indexer) Lister[*core.Namespace] {
	return Lister[*core.Namespace]{indexer: indexer}
}

func (l Lister[T]) Pods(namespace string) Lister[T] { return Lister[T]{l.indexer, namespace} }

func (l Lister[T]) List(selector labels.Selector) (selected []T, _ error) {
	for _, listed := range l.indexer.List() {
		object := listed.(T)
		if (l.namespace == "" || l.namespace == object.GetNamespace()) && selector.Matches(labels.Set(object.GetLabels())) {
			selected = append(selected, object)
		}
	}
	return selected, nil
}
